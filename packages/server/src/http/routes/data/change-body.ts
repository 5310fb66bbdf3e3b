import type { ChangeBody } from '@themisdb/protocol';
import { formatTimestamp, type Change } from '@themisdb/storage';

export function changeBody(change: Change): ChangeBody {
  const { token, timestamp, operation, namespace, collection, urn, document, previousVersion } =
    change;
  const { key, primaryKey, previous } = change;
  return {
    token,
    timestamp: formatTimestamp(timestamp),
    operation,
    namespace,
    collection,
    ...(urn === undefined ? {} : { urn }),
    ...(key === undefined ? {} : { key }),
    ...(primaryKey === undefined ? {} : { primary_key: primaryKey }),
    ...(document === undefined ? {} : { document }),
    ...(previous === undefined ? {} : { previous }),
    ...(previousVersion === undefined ? {} : { previous_rev: formatTimestamp(previousVersion) }),
  };
}
