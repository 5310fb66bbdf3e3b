/** Size limits for documents and transactions. */
export interface StoreLimits {
  /** Encoded document, in bytes. */
  readonly documentBytesMax: number;
  /** Array elements and attributes of one document, at all levels. A document is decoded without yielding. */
  readonly documentValuesMax: number;
  /** Nesting of arrays and objects; the document itself is level 1. */
  readonly depthMax: number;
  /** Attributes of one object. */
  readonly attributesMax: number;
  readonly transactionWritesMax: number;
  readonly transactionBytesMax: number;
  /** Bulk work on less data writes single keys instead of sorted runs. */
  readonly bulkBytesMin: number;
  /** The memory in which a load or an index build sorts. */
  readonly sortBytes: number;
}

export const defaultLimits: StoreLimits = {
  documentBytesMax: 16 * 1024 * 1024,
  documentValuesMax: 500_000,
  depthMax: 128,
  attributesMax: 10_000,
  transactionWritesMax: 1_000_000,
  transactionBytesMax: 512 * 1024 * 1024,
  bulkBytesMin: 1024 * 1024,
  sortBytes: 64 * 1024 * 1024,
};
