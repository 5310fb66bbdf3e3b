// The libraries that write certificates. They are slow to load, and most processes issue none.
import { createRequire } from 'node:module';
import type * as Schema from '@peculiar/asn1-schema';
import type * as X509 from '@peculiar/asn1-x509';
import type * as Asn1 from 'asn1js';

interface Libraries {
  readonly asn1: typeof Asn1;
  readonly schema: typeof Schema;
  readonly x509: typeof X509;
}

let loaded: Libraries | undefined;

export function libraries(): Libraries {
  return (loaded ??= {
    asn1: createRequire(import.meta.url)('asn1js') as typeof Asn1,
    schema: createRequire(import.meta.url)('@peculiar/asn1-schema') as typeof Schema,
    x509: createRequire(import.meta.url)('@peculiar/asn1-x509') as typeof X509,
  });
}

/** Encodes a value of `asn1` or a structure of `x509`. */
export function toDer(value: object): Buffer {
  return Buffer.from(libraries().schema.AsnConvert.serialize(value));
}

export function extension(
  id: string,
  value: object,
  { critical = false }: { readonly critical?: boolean } = {},
): X509.Extension {
  const { schema, x509 } = libraries();
  return new x509.Extension({
    extnID: id,
    critical,
    extnValue: new schema.OctetString(toDer(value)),
  });
}
