import { themisError } from '@themisdb/protocol';

export function closingError(): Error {
  return themisError('SHUTTING_DOWN', { message: 'the store is closing' });
}

/** The error for a commit that had no effect because this replica is not the leader. */
export function notLeading(leader: number | undefined): Error {
  const where = leader === undefined ? 'an election is in progress' : `replica ${leader} leads`;
  return themisError('NOT_LEADER', {
    message: `this replica does not lead the shard: ${where}`,
    details: { leader: leader ?? null },
  });
}

/** The error for a commit that may have taken effect, or may still do so. */
export function unknownOutcome(why = 'this replica lost the leadership'): Error {
  return themisError('UNKNOWN_OUTCOME', {
    message: `${why} before the outcome of the commit was known`,
  });
}
