// The default export is `module.exports`.
// eslint-disable-next-line import/default
import s2js from 's2js';

/**
 * S2 cells, points and regions. The default import is needed because Node 20.19 finds no named exports
 * in this CommonJS package when code generation from strings is disabled, as it is in the server.
 */
export const s2: typeof s2js.s2 = s2js.s2;
