// The web worker for Monaco's slow operations, such as computing diffs.
import 'monaco-editor-core/esm/vs/editor/common/services/editorWebWorkerMain.js';
