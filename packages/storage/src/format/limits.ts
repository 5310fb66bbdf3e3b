import { thresholds, type Thresholds } from '@themisdb/base';

/** Size limits for documents and transactions. */
export interface StoreLimits extends Pick<Thresholds, 'bulkBytesMin' | 'sortBytes'> {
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
}

export const defaultLimits: StoreLimits = {
  documentBytesMax: 16 * 1024 * 1024,
  documentValuesMax: 500_000,
  depthMax: 128,
  attributesMax: 10_000,
  transactionWritesMax: 1_000_000,
  transactionBytesMax: 512 * 1024 * 1024,
  bulkBytesMin: thresholds.bulkBytesMin,
  sortBytes: thresholds.sortBytes,
};
