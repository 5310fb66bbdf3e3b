export * from './test-database.ts';
export { FeedConsumer } from './model/feed-consumer.ts';
export { memoryStateStore, runJobs } from './jobs.ts';
