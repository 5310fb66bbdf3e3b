import type { Principal } from '@themisdb/database';

/**
 * Tells a connection that its client has logged in. A router does not learn the principal.
 * @throws TOO_MANY_REQUESTS if the principal is a person who has used up its share of the connections.
 */
export type OnLogin = (principal?: Principal) => void;
