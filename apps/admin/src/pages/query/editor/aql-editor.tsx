import { useColorScheme } from '@mui/material/styles';
import { useEffect, useRef, type ReactElement } from 'react';
import { mono } from '../../../theme/theme.ts';
import { editorHandle, type EditorHandle } from './handle.ts';
import { languageId, mark, type PositionedError } from './language.ts';
import { monaco } from './monaco.ts';

export interface AqlEditorProps {
  /** Each tab has its own text, undo history and cursor position. */
  readonly tabId: string;
  readonly text: string;
  readonly label: string;
  readonly placeholder: string;
  readonly error: PositionedError | undefined;
  readonly onChange: (text: string) => void;
}

interface OpenText {
  readonly model: monaco.editor.ITextModel;
  state: monaco.editor.ICodeEditorViewState | null;
}

const texts = new Map<string, OpenText>();

function textOf(tabId: string, text: string): OpenText {
  let found = texts.get(tabId);
  if (found === undefined) {
    const model = monaco.editor.createModel(text, languageId);
    model.updateOptions({
      bracketColorizationOptions: { enabled: false, independentColorPoolPerBracketType: false },
    });
    found = { model, state: null };
    texts.set(tabId, found);
  }
  return found;
}

export function AqlEditor({
  tabId,
  text,
  label,
  placeholder,
  error,
  onChange,
}: AqlEditorProps): ReactElement {
  const place = useRef<HTMLDivElement>(null);
  const editor = useRef<monaco.editor.IStandaloneCodeEditor>(undefined);
  const change = useRef(onChange);
  change.current = onChange;
  const { mode, systemMode } = useColorScheme();
  const scheme = (mode === 'system' ? systemMode : mode) ?? 'light';

  useEffect(() => {
    const made = monaco.editor.create(place.current!, {
      model: null,
      automaticLayout: true,
      accessibilitySupport: 'auto',
      ariaLabel: label,
      bracketPairColorization: { enabled: false },
      guides: { indentation: false },
      fontFamily: mono,
      fontSize: 13,
      lineHeight: 21,
      lineNumbersMinChars: 4,
      lineDecorationsWidth: 12,
      glyphMargin: false,
      folding: false,
      minimap: { enabled: false },
      overviewRulerLanes: 0,
      overviewRulerBorder: false,
      hideCursorInOverviewRuler: true,
      padding: { top: 10, bottom: 10 },
      renderLineHighlight: 'all',
      renderLineHighlightOnlyWhenFocus: true,
      scrollBeyondLastLine: false,
      scrollbar: {
        alwaysConsumeMouseWheel: false,
        verticalScrollbarSize: 10,
        horizontalScrollbarSize: 10,
      },
      tabSize: 2,
      fixedOverflowWidgets: true,
      wordBasedSuggestions: 'off',
      // Enter and Tab accept only a suggestion that the user has chosen with the arrow keys.
      suggest: { selectionMode: 'never' },
      acceptSuggestionOnCommitCharacter: false,
      unicodeHighlight: { ambiguousCharacters: false },
      contextmenu: false,
    });
    editor.current = made;
    editorHandle.current = handleOf(made);
    return () => {
      editorHandle.current = undefined;
      made.dispose();
    };
  }, [label]);

  useEffect(() => monaco.editor.setTheme(`themis-${scheme}`), [scheme]);

  useEffect(() => {
    const made = editor.current!;
    const open = textOf(tabId, text);
    made.setModel(open.model);
    made.restoreViewState(open.state);
    const listener = open.model.onDidChangeContent(() => {
      change.current(open.model.getValue());
      mark(open.model, undefined);
    });
    return () => {
      open.state = made.saveViewState();
      listener.dispose();
    };
    // The text is deliberately not a dependency, because Monaco's model holds the current text. The effect
    // below applies changes that come from outside the editor.
  }, [tabId, label]);

  useEffect(() => {
    const { model } = textOf(tabId, text);
    if (model.getValue() === text) return;
    model.pushEditOperations([], [{ range: model.getFullModelRange(), text }], () => null);
  }, [tabId, text]);

  // Monaco would keep showing the placeholder after switching to a non-empty model.
  const hint = text === '' ? placeholder : undefined;
  useEffect(() => editor.current!.updateOptions({ placeholder: hint }), [hint, label]);

  useEffect(() => mark(textOf(tabId, '').model, error), [tabId, error]);

  return <div ref={place} className="aql-editor" />;
}

function handleOf(made: monaco.editor.IStandaloneCodeEditor): EditorHandle {
  return {
    selection() {
      const selection = made.getSelection();
      return selection === null ? '' : (made.getModel()?.getValueInRange(selection) ?? '');
    },
    insert(text) {
      made.trigger('console', 'type', { text });
      made.focus();
    },
    settle: () => made.trigger('console', 'hideSuggestWidget', {}),
    goTo(offset) {
      const position = made.getModel()?.getPositionAt(offset);
      if (position === undefined) return;
      made.setPosition(position);
      made.revealPositionInCenterIfOutsideViewport(position);
      made.focus();
    },
  };
}
