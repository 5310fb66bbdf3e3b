export { main } from './bin/main.ts';
export { renderTable, type TableOptions } from './render/table.ts';
export type { Terminal } from './terminal.ts';
