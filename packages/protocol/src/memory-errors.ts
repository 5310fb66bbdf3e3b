// The kinds of accounts of working memory, and the one rule by which a charge is refused.
import type { Account, AccountKind, ThemisError } from '@themisdb/base';
import { themisError } from './errors.ts';

/** Builds the error for memory that an account would lack on an idle server too. */
type TooLarge = (account: Account) => Error;

const tooLargeByKind = new Map<AccountKind, TooLarge>();

/**
 * Returns the error for a charge that does not fit. It is retryable only if other requests hold the memory. Otherwise it
 * is that of the largest account of the same request or session.
 *
 * @param tooLarge Replaces the error of the kind, if this account is the largest.
 */
export function memoryRefusal(account: Account, bytes: number, tooLarge?: () => Error): Error {
  const largest = account.largestWith(bytes);
  if (!account.mayFitLater(bytes, account.totalBytes))
    return (largest === account && tooLarge?.()) || tooLargeByKind.get(largest.kind)!(largest);
  const { max } = account.quota;
  return themisError('TOO_MANY_REQUESTS', {
    message: `Requests, queries, cursors and transactions share ${max} bytes of memory, and this caller's share of it is used up: retry when some have finished. This request needs most for ${largest.kind.name}.`,
    details: { limit: 'memory', memoryBytesTotalMax: max },
    retryAfterMs: 1000,
  });
}

function kind(name: string, tooLarge: TooLarge, rest?: Partial<AccountKind>): AccountKind {
  const refusal = (account: Account, bytes: number): Error => memoryRefusal(account, bytes);
  const made = { name, refusal, ...rest };
  tooLargeByKind.set(made, tooLarge);
  return made;
}

function overShare(advice: string): TooLarge {
  return ({ kind: { name }, quota: { leaseMax: max } }) =>
    themisError('QUERY_MEMORY', {
      message: `${name} would take more than the ${max} bytes of memory that one request may use; ${advice}, or raise the setting memoryBytes`,
      details: { limit: 'memory', max },
    });
}

/** As in PostgreSQL, stored code can catch this error, and no statement is repeated for it. */
function outOfMemory({ kind: { name }, used, quota }: Account, bytes = 0, what = name): Error {
  return themisError('QUERY_MEMORY', {
    message: `out of memory for ${what}`,
    details: {
      sqlstate: '53200',
      detail: `${used} bytes are held and ${bytes} more are needed, which exceeds the user's share of ${quota.max} bytes.`,
      hint: 'End the transaction, or run DISCARD ALL. The server setting memoryBytes determines the limit.',
    },
  });
}

export const accountKinds: Readonly<
  Record<
    | 'body'
    | 'session'
    | 'transaction'
    | 'statement'
    | 'variables'
    | 'fetched'
    | 'parameters'
    | 'result',
    AccountKind
  >
> = {
  body: kind('its body', ({ quota: { leaseMax: max } }) =>
    themisError('BODY_TOO_LARGE', {
      message: `processing the body would take more than ${max} bytes of memory; send it in smaller parts, or raise the server's memoryBytes`,
      details: { limit: 'memory', max },
    }),
  ),
  // A session must be able to roll back and clean up while its user has no memory left.
  session: kind('the state of its session', outOfMemory, {
    guaranteedBytes: 64 * 1024,
    refusal: outOfMemory,
  }),
  transaction: kind('its transaction', ({ used }) =>
    transactionTooLarge(`${used} bytes of memory`),
  ),
  statement: kind('the statement', overShare('filter more, or limit its rows')),
  variables: kind('the variables and rows of a function', outOfMemory, { refusal: outOfMemory }),
  fetched: kind('the rows that are fetched together', overShare('ask for fewer at a time')),
  parameters: kind('the parameters', overShare('send smaller values')),
  result: kind('the result', overShare('ask for fewer rows at a time')),
};

export function transactionTooLarge(what: string): Error {
  return themisError('TRANSACTION_TOO_LARGE', {
    message: `the transaction would hold more than ${what}; commit in smaller parts, for example with the AQL option commitEvery`,
  });
}

/**
 * Converts V8's error for a string of more than about 500 million characters to a typed error.
 * Serializing any large value can cause it. Returns undefined for other errors.
 */
export function asStringTooLong(error: unknown): ThemisError | undefined {
  if (
    !(error instanceof Error) ||
    !/^(Invalid string length|Cannot create a string longer)/.test(error.message)
  )
    return undefined;
  return themisError('LIMIT_EXCEEDED', {
    message: 'a value is too large to be compared or written as text: use smaller values',
    details: { limit: 'string' },
    cause: error,
  });
}
