import { objectFrom } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { parseAttributePath } from '@themisdb/catalog';
import { valueAt, type IndexKind } from '@themisdb/storage';
import { MemoryVectors } from './memory-vectors.ts';
import { metricOf, metrics } from './metric.ts';
import { StoredVectors } from './stored-vectors.ts';
import { vectorIn } from './vector-value.ts';
import { VectorWriter, type VectorInput } from './write-vectors.ts';

const dimensionMax = 16_384;
/** ArangoDB's settings for its IVF index, which this index chooses automatically. */
const ivfSettings = ['nLists', 'defaultNProbe', 'trainingIterations', 'factory'];

/**
 * An index of the vectors in one attribute, all of one dimension, by one metric. Entities without the attribute are
 * left out, and so are zero vectors if the metric is cosine.
 */
export const vectorIndex: IndexKind = {
  type: 'vector',
  define({ fields, unique, sparse, storedValues = [], deduplicate, params = {} }) {
    if (fields.length !== 1 || parseAttributePath(fields[0]!).expandAfter !== undefined)
      refuse('a vector index has one field, an array of numbers');
    if (unique === true || sparse === false || deduplicate === false || storedValues.length > 0)
      refuse('a vector index is never unique, always sparse, and stores no other values');
    const { dimension, metric = 'cosine', ...unknown } = params;
    const [other] = Object.keys(unknown);
    if (other !== undefined && ivfSettings.includes(other))
      refuse(`a vector index needs no "${other}" here; leave it out`);
    if (other !== undefined)
      refuse(`a vector index has no setting "${other}"; it has "dimension" and "metric"`);
    if (!Number.isInteger(dimension) || Number(dimension) < 1 || Number(dimension) > dimensionMax)
      refuse(
        `a vector index needs "dimension", the number of components per vector: 1 to ${dimensionMax}`,
      );
    if (!metrics.some(({ name }) => name === metric)) {
      const names = metrics.map(({ name }) => `"${name}"`).join(', ');
      refuse(`"metric" must be one of ${names}; got ${JSON.stringify(metric)}`);
    }
    const plain = { unique: false, sparse: true, deduplicate: true, storedValues: [] };
    return { fields, ...plain, params: objectFrom({ dimension: dimension!, metric }) };
  },
  check: (index) => (document) => void vectorIn(valueAt(document, index.paths[0]!.steps), index),
  segments: {
    version: 4,
    create: (index) => new MemoryVectors(index),
    open: (index, blocks) => new StoredVectors(index, blocks),
    *write(index, sources, out) {
      const inputs: VectorInput[] = [];
      for (const { index: source, newSlots } of sources)
        inputs.push({ ...(yield* (source as MemoryVectors | StoredVectors).contents()), newSlots });
      const dimension = Number(index.params['dimension']);
      yield* new VectorWriter(inputs, out, { dimension, metric: metricOf(index) }).write();
    },
  },
};

function refuse(why: string): never {
  throw themisError('INVALID_INDEX', { message: why });
}
