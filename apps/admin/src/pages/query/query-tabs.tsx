import { useEffect, useRef, type ReactElement } from 'react';
import { Icon } from '../../theme/icon.tsx';
import { useStore } from '../../lib/store.ts';
import { useWords } from '../../i18n/language.ts';
import { history, saved } from './stored-queries.ts';
import { forget } from './running.ts';
import { newTab, tabs, titleOf, withoutTab, withTab } from './tabs.ts';
import { words } from './texts.ts';
import { askBeforeLoss } from '../../routing/unsaved.ts';

export function QueryTabs(): ReactElement {
  const text = useWords(words);
  const { open, current } = useStore(tabs);
  const kept = useStore(saved);
  const close = (id: string): void => {
    forget(id);
    tabs.set((before) => withoutTab(before, id));
  };
  const strip = useRef<HTMLDivElement>(null);
  useEffect(() => {
    strip.current!.querySelector('.on')?.scrollIntoView({ block: 'nearest', inline: 'nearest' });
  }, [current, open]);
  return (
    <>
      <div className="qt" ref={strip}>
        {open.map((tab) => {
          const title = titleOf(tab) || text.unnamed;
          const isSame = (query: { readonly text: string }): boolean => query.text === tab.text;
          const isSaved = tab.text.trim() === '' || kept.some(isSame);
          return (
            <span key={tab.id} className={tab.id === current ? 'on' : ''}>
              <button
                aria-current={tab.id === current ? 'true' : undefined}
                onClick={() => tabs.set((before) => ({ ...before, current: tab.id }))}
              >
                <bdi className="cut">{title}</bdi>
                {!isSaved && (
                  <span className="cap" title={text.unsaved}>
                    ●
                  </span>
                )}
              </button>
              {open.length > 1 && (
                <button
                  className="qt-close"
                  aria-label={text.close(title)}
                  onClick={() =>
                    askBeforeLoss(!isSaved && !history.get().some(isSame), () => close(tab.id))
                  }
                >
                  <Icon name="close" isSmall />
                </button>
              )}
            </span>
          );
        })}
      </div>
      <button
        className="btn quiet ic"
        aria-label={text.newQuery}
        title={text.newQuery}
        onClick={() => tabs.set((before) => withTab(before, newTab()))}
      >
        <Icon name="plus" isSmall />
      </button>
    </>
  );
}
