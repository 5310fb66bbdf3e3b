export { testContext } from './evaluate.ts';
