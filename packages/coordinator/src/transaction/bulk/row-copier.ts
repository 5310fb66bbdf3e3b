import { ByteWriter, type Value, type ValueObject } from '@themisdb/base';
import type { CollectionInfo, ColumnSpec } from '@themisdb/catalog';
import type { RewriteSource, StoreLimits } from '@themisdb/storage';
import {
  beginDocument,
  copyField,
  derivedKey,
  encodeAttribute,
  encodeColumn,
  encodeMapHeader,
  fieldAt,
  noField,
  PackedRowWriter,
  type AnyRecord,
} from '@themisdb/storage/format';

interface Slot {
  readonly column: ColumnSpec;
  /** The field of the old row that has the value, unless the caller computes it. */
  readonly field: number | undefined;
  /** The value of the old rows that were written before the column was added. */
  readonly missing: Value;
}

const encodedNull = 0xc0;

/** Writes the rows of a rewritten table. The fields of its unchanged columns are copied as bytes, and never decoded. */
export class RowCopier {
  /** The UTF-8 of the last row's `_key`. */
  readonly key: ByteWriter = new ByteWriter();
  readonly #target: CollectionInfo;
  readonly #limits: StoreLimits;
  readonly #slots: readonly Slot[];
  readonly #writer: PackedRowWriter;

  /** Returns undefined unless both tables consist of plain SQL columns, and the key of a row follows from those or stays. */
  static tryCreate(
    target: CollectionInfo,
    source: RewriteSource,
    limits: StoreLimits,
  ): RowCopier | undefined {
    if (!hasPlainRows(target) || !hasPlainRows(source.table)) return undefined;
    const { slots, key } = target.layout!;
    const keyColumns = key?.slots.map((slot) => slots[slot]!.name);
    const isSupported =
      slots.length === target.columns!.length &&
      JSON.stringify(keyColumns) === JSON.stringify(target.sql!.primaryKey?.columns) &&
      (target.shardKey === undefined || (key?.shardKeyAt ?? -1) >= 0);
    return isSupported ? new RowCopier(target, source, limits) : undefined;
  }

  private constructor(target: CollectionInfo, source: RewriteSource, limits: StoreLimits) {
    const oldSlots = source.table.layout!.slots;
    this.#target = target;
    this.#limits = limits;
    this.#slots = target.layout!.slots.map(({ name }) => {
      const column = target.columns!.find((each) => each.name === name)!;
      const oldName = source.unchanged.get(column.name);
      if (oldName === undefined) return { column, field: undefined, missing: null };
      const slot = oldSlots.findIndex((each) => each.name === oldName);
      return { column, field: slot + 1, missing: oldSlots[slot]!.missing ?? null };
    });
    this.#writer = new PackedRowWriter(this.#slots.length);
  }

  /**
   * Appends a row, and sets `key`. Returns false if the rules have to see the whole row, in order to refuse it.
   * @param computed The stored values of the columns that are not copied.
   */
  write(out: ByteWriter, old: AnyRecord, computed: ValueObject): boolean {
    const limits = this.#limits;
    const writer = this.#writer;
    const layout = this.#target.layout!;
    const { bytes, bodyStart } = old;
    const start = out.length;
    beginDocument(out, this.#slots.length, limits);
    writer.begin(out);
    if (layout.key === undefined) {
      encodeMapHeader(out, 1);
      encodeAttribute(out, '_key', old.key, limits);
    }
    writer.endField(out);
    for (const { column, field, missing } of this.#slots) {
      const fieldStart = out.length;
      if (field === undefined) encodeColumn(out, computed[column.name]!, column, limits);
      else {
        const at = fieldAt(bytes, bodyStart, field);
        if (at >= 0) copyField(out, bytes, bodyStart, field);
        else encodeColumn(out, at === noField.notYetAdded ? missing : null, column, limits);
      }
      if (column.notNull === true && out.bytes[fieldStart] === encodedNull) return false;
      writer.endField(out);
    }
    writer.finish(out);

    const key: string | null =
      layout.key === undefined ? old.key : derivedKey(layout, out.bytes, start);
    if (key === null || out.length - start > limits.documentBytesMax) return false;
    this.key.length = 0;
    this.key.text(key);
    return true;
  }
}

function hasPlainRows({ type, layout, sql, columns, encryption }: CollectionInfo): boolean {
  return (
    type === 'document' &&
    layout !== undefined &&
    sql !== undefined &&
    encryption === undefined &&
    columns!.every((column) => column.sql !== undefined && !column.name.startsWith('_'))
  );
}
