// Imports only the Monaco features that a short query needs, because each feature increases the page's
// download size.
import 'monaco-editor-core/esm/vs/editor/browser/coreCommands.js';
import 'monaco-editor-core/esm/vs/editor/contrib/bracketMatching/browser/bracketMatching.js';
import 'monaco-editor-core/esm/vs/editor/contrib/clipboard/browser/clipboard.js';
import 'monaco-editor-core/esm/vs/editor/contrib/codeAction/browser/codeActionContributions.js';
import 'monaco-editor-core/esm/vs/editor/contrib/comment/browser/comment.js';
import 'monaco-editor-core/esm/vs/editor/contrib/find/browser/findController.js';
import 'monaco-editor-core/esm/vs/editor/contrib/hover/browser/hoverContribution.js';
import 'monaco-editor-core/esm/vs/editor/contrib/indentation/browser/indentation.js';
import 'monaco-editor-core/esm/vs/editor/contrib/linesOperations/browser/linesOperations.js';
import 'monaco-editor-core/esm/vs/editor/contrib/multicursor/browser/multicursor.js';
import 'monaco-editor-core/esm/vs/editor/contrib/placeholderText/browser/placeholderText.contribution.js';
import 'monaco-editor-core/esm/vs/editor/contrib/snippet/browser/snippetController2.js';
import 'monaco-editor-core/esm/vs/editor/contrib/suggest/browser/suggestController.js';
import 'monaco-editor-core/esm/vs/editor/contrib/toggleTabFocusMode/browser/toggleTabFocusMode.js';
import 'monaco-editor-core/esm/vs/editor/contrib/wordOperations/browser/wordOperations.js';
import * as monaco from 'monaco-editor-core/esm/vs/editor/editor.api.js';

self.MonacoEnvironment = {
  getWorker: () => new Worker(new URL('./worker.ts', import.meta.url), { type: 'module' }),
};

export { monaco };
