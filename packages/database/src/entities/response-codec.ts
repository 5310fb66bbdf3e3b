import { uuidNamespaceOf, uuidOfPlainKey, type WriteResponse } from '@themisdb/protocol';
import { formatTimestamp } from '@themisdb/storage';
import type { ResultCodec } from '../session/session.ts';
import type { Returns } from './written-entity.ts';

/** Returns a compact form for the response to an insert or update, unless that includes a document. */
export function responseCodec(
  returns: Returns | undefined,
): ResultCodec<WriteResponse> | undefined {
  return returns?.new === true || returns?.old === true ? undefined : compact;
}

/**
 * The form is `model:uuid:old revision:_id`, without the uuid if it follows from the key. The new revision is that of
 * the commit. Decoding needs no catalog, because the collection may have been dropped by then.
 */
const compact: ResultCodec<WriteResponse> = {
  encode(response, namespace) {
    if (response._skipped === true) return JSON.stringify(response);
    const { _key, _id, _urn, _old_rev = '' } = response;
    const model = _urn.slice(urnPrefix.length, _urn.indexOf(':', urnPrefix.length));
    const uuid = _urn.slice(_urn.lastIndexOf(':') + 1);
    const isDerived = uuid === uuidOfPlainKey(uuidNamespaceOf(namespace), _key);
    return `${model}:${isDerived ? '' : uuid}:${_old_rev}:${_id}`;
  },
  decode(text, namespace, commit) {
    if (text.startsWith('{')) return JSON.parse(text) as WriteResponse;
    const [model, uuid, oldRev, ...rest] = text.split(':');
    const _id = rest.join(':');
    const collection = _id.slice(0, _id.indexOf('/'));
    const _key = _id.slice(collection.length + 1);
    const _urn = `${urnPrefix}${model}:${namespace}:${collection}:${uuid || uuidOfPlainKey(uuidNamespaceOf(namespace), _key)}`;
    const meta = { _key, _id, _rev: formatTimestamp(commit), _urn };
    return oldRev ? { ...meta, _old_rev: oldRev } : meta;
  },
};

const urnPrefix = 'urn:themis:';
