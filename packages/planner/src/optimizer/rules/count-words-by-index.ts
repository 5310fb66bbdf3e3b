import { textIndex } from '@themisdb/models';
import { sameSteps } from '../../plan/attribute-access.ts';
import type { Rule } from '../rule.ts';
import { sameAnalyzer } from '../search/text-condition.ts';

/**
 * Reads the term statistics for relevance scores from a text index on the attribute, instead of scanning
 * all texts.
 */
export const countWordsByIndex: Rule = {
  name: 'count-words-by-index',
  apply(pipeline, context) {
    if (!context.indexesReadable) return pipeline;
    let changed = false;
    const out = pipeline.map((node) => {
      if (node.type !== 'count' || node.words.length === 0) return node;
      const words = node.words.map((each) => {
        const index = node.collection.indexes.find(
          ({ type, state, paths, params }) =>
            type === textIndex.type &&
            state === 'ready' &&
            sameAnalyzer(params['analyzer']!, each.analyzer) &&
            paths.some(({ steps }) => sameSteps(steps, each.steps)),
        );
        changed ||= index !== undefined;
        return { ...each, index };
      });
      return { ...node, words };
    });
    return changed ? out : pipeline;
  },
};
