import type { ChangeBody } from '@themisdb/protocol';
import { formatTimestamp, type Change } from '@themisdb/storage';

export function changeBody(change: Change): ChangeBody {
  const { token, timestamp, operation, namespace, collection, urn, document, previousVersion } =
    change;
  return {
    token,
    timestamp: formatTimestamp(timestamp),
    operation,
    namespace,
    collection,
    ...(urn === undefined ? {} : { urn }),
    ...(document === undefined ? {} : { document }),
    ...(previousVersion === undefined ? {} : { previous_rev: formatTimestamp(previousVersion) }),
  };
}
