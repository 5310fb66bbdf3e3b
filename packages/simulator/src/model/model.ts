import { committingSteps } from './committing.ts';
import { electionSteps } from './elections.ts';
import { explore, type Exploration } from './explore.ts';
import { violatedInvariant } from './invariants.ts';
import { readingSteps } from './reading.ts';
import { resolvingSteps } from './resolving.ts';
import { initialState, type Model } from './state.ts';

/**
 * Model-checks a scenario by exploring every interleaving of its reads, commits and range moves. Requests may
 * be delayed indefinitely, so lost requests and dead nodes need no separate steps.
 * `docs/internals/sharding-model.md` lists the guarantees and the limits of the model.
 */
export function searchModel(model: Model): Exploration {
  return explore({
    initial: initialState(model.scene),
    steps: (state) => {
      const steps = [...resolvingSteps(model, state), ...electionSteps(model, state)];
      for (const id of state.runs.keys())
        steps.push(...readingSteps(model, state, id), ...committingSteps(model, state, id));
      return steps;
    },
    check: (state) => violatedInvariant(model, state),
    partsOf: ({ leaders, deposed, runs }) => [...leaders, deposed, ...runs],
  });
}
