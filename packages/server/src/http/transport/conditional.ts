import { themisError } from '@themisdb/protocol';

/** Conditional requests, RFC 9110 §13. The entity tag of an entity is its `_rev` in quotes. */
export interface EntityTag {
  readonly isWeak: boolean;
  readonly value: string;
}

/** Parses the value of an If-Match or If-None-Match header. Throws BAD_REQUEST if it is malformed. */
function parseEntityTags(header: string, name: string): '*' | readonly EntityTag[] {
  if (header.trim() === '*') return '*';
  const out: EntityTag[] = [];
  const pattern = /\s*(W\/)?"([\x21\x23-\x7e\x80-\xff]*)"\s*(,|$)/y;
  let isOpen = true;
  for (;;) {
    const match = pattern.exec(header);
    if (match === null) break;
    out.push({ isWeak: match[1] !== undefined, value: match[2]! });
    isOpen = match[3] === ',';
    if (!isOpen) return out;
  }
  throw themisError('BAD_REQUEST', {
    message: `${name} must be * or a list of entity tags in double quotes, as "0123456789abcdef"`,
    details: { header: name },
  });
}

/** Whether If-None-Match lists the current version, in which case the response is 304. */
export function isNotModified(ifNoneMatch: string | undefined, rev: string): boolean {
  return ifNoneMatch !== undefined && names(parseEntityTags(ifNoneMatch, 'If-None-Match'), rev);
}

export interface ConditionHeaders {
  readonly ifMatch: string | undefined;
  readonly ifNoneMatch: string | undefined;
}

/**
 * Returns a check to run before a write. It takes the current version, undefined if there is none, and
 * throws PRECONDITION_FAILED if a condition does not hold. If-Match uses strong comparison: a weak tag
 * never matches.
 */
export function preconditions(headers: ConditionHeaders): (rev: string | undefined) => void {
  const ifMatch =
    headers.ifMatch === undefined ? undefined : parseEntityTags(headers.ifMatch, 'If-Match');
  const ifNoneMatch =
    headers.ifNoneMatch === undefined
      ? undefined
      : parseEntityTags(headers.ifNoneMatch, 'If-None-Match');
  return (rev) => {
    if (ifMatch !== undefined) {
      if (rev === undefined) throw failed('If-Match', 'the entity does not exist', undefined);
      const fits = ifMatch === '*' || ifMatch.some((tag) => !tag.isWeak && tag.value === rev);
      if (!fits) throw failed('If-Match', 'the entity has another version', rev);
    }
    if (ifNoneMatch !== undefined && rev !== undefined && names(ifNoneMatch, rev)) {
      throw failed('If-None-Match', 'it lists the current version of the entity', rev);
    }
  };
}

/** Weak comparison: weak and strong tags match alike. */
function names(tags: '*' | readonly EntityTag[], rev: string): boolean {
  return tags === '*' || tags.some((tag) => tag.value === rev);
}

function failed(header: string, why: string, rev: string | undefined): Error {
  return themisError('PRECONDITION_FAILED', {
    message: `${header} does not hold: ${why}`,
    details: { header, ...(rev === undefined ? {} : { current_rev: rev }) },
  });
}
