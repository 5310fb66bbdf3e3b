/** Late materialization: decodes documents that have been passed along as encoded records. */
export function makeMaterialize(nodeId, record, document) {
    return { nodeId, open: (input, run) => decodeRows(input, record, document, run) };
}
async function* decodeRows(input, record, document, run) {
    for await (const batch of input) {
        for (const row of batch) {
            const stored = row[record];
            // A row that was spilled holds the document in place of its record.
            row[document] = isRecord(stored) ? chargedDocument(stored, run.context) : stored;
            row[record] = null;
        }
        run.memory.takeTransient();
        yield batch;
    }
}
/** Decodes a record, and charges its memory first. */
export function chargedDocument(record, context) {
    context.charge(2 * record.byteLength);
    return record.document();
}
/** Stores an encoded record in a register. Expressions never read such a register. */
export function recordValue(record) {
    return record;
}
/** The estimated size of a record, without its encoded document. */
export const recordBytes = 512;
export function isRecord(value) {
    return typeof value?.readPaths === 'function';
}
//# sourceMappingURL=materialize.js.map