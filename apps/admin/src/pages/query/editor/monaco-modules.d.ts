// Monaco has types for its API, but not for its feature modules.
declare module 'monaco-editor-core/esm/vs/editor/browser/*';
declare module 'monaco-editor-core/esm/vs/editor/common/*';
declare module 'monaco-editor-core/esm/vs/editor/contrib/*';
