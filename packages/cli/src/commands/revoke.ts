import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { connect, urlOf } from '../connection.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

interface Flags {
  readonly url?: string;
  readonly reason?: string;
}

export const setupRevoke: Setup = (command, terminal) => {
  withUrl(command)
    .option('--reason <text>', 'reason to record in the revocation list')
    .addHelpText(
      'after',
      `
Identify the certificate by its file, its folder, or its serial number.

Examples:
  $ npx themisdb revoke shop/node3 --reason "the disk was stolen"
  $ npx themisdb revoke 5F02C1D9A34BE1107B2D6C0E8A95F331`,
    )
    .action(async (given: string, flags: Flags) => {
      const json = { serial_number: serialOf(given), reason: flags.reason };
      const urls = urlOf(flags, terminal).split(',');
      await onAnyNode(urls, async (url) => {
        const client = connect({ url }, terminal);
        try {
          await client.request('POST', '/api/admin/revocations', { json });
        } finally {
          await client.close();
        }
      });
      terminal.stdout.write(`${given} is revoked and can no longer be used to connect\n`);
    });
};

/**
 * Sends the revocation to each node in turn until one responds. The first node may be the one being revoked,
 * in which case it is disconnected before it can respond. Repeating a revocation is harmless.
 */
async function onAnyNode(
  urls: readonly string[],
  ask: (url: string) => Promise<void>,
): Promise<void> {
  for (const [n, url] of urls.entries()) {
    try {
      return await ask(url);
    } catch (error) {
      const isLost = lostCodes.some((code) => hasCode(error, code));
      if (!isLost || n === urls.length - 1) throw error;
    }
  }
}

const lostCodes = ['UNKNOWN_OUTCOME', 'CONNECTION_FAILED', 'SHUTTING_DOWN', 'NO_LEADER'];

/**
 * Returns the serial number of a certificate file, or of the certificate in a folder created by
 * `themisdb secure`.
 */
function serialOf(given: string): string {
  const isFolder = existsSync(given) && statSync(given).isDirectory();
  const names = isFolder ? ['node.crt', 'client.crt'].map((name) => join(given, name)) : [given];
  const path = names.find(existsSync);
  if (path !== undefined) return new X509Certificate(readFileSync(path)).serialNumber;
  if (/^([0-9A-Fa-f]{2}:?)+$/.test(given)) return given;
  throw themisError('INVALID_FIELD', {
    message: `${JSON.stringify(given)} is neither a certificate, a certificate folder nor a serial number`,
  });
}
