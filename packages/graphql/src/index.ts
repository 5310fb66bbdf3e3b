export { numbersIn } from './document.ts';
export { GraphqlEngine, type GraphqlRequest, type OperationType } from './engine.ts';
export { runMutation, runQuery, subscriptionSource } from './run.ts';
