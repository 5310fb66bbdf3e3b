import { lazy, Suspense, useEffect, type ComponentType, type ReactElement } from 'react';
import type { PageEntry } from '../routing/page-entry.ts';
import { pages } from '../pages/index.ts';
import { Toasts } from '../components/toast.tsx';
import { useStore } from '../lib/store.ts';
import { unsignedRequest } from '../server/signed-requests.ts';
import { needsSignIn } from '../server/requests.ts';
import { caller } from '../server/session.ts';
import { useWords } from '../i18n/language.ts';
import { useAddress } from '../routing/address.ts';
import { ErrorBoundary } from './error-boundary.tsx';
import { KeyHelp } from './key-help.tsx';
import { listenForKeys } from '../shell/keys.ts';
import { Navigation, TabBar } from './navigation.tsx';
import { NotFound } from './not-found.tsx';
import { Page } from '../shell/page.tsx';
import { Palette } from './palette.tsx';
import { isFolded } from '../shell/preferences.ts';
import { SignDialog } from './sign-dialog.tsx';
import { SignIn } from './sign-in.tsx';
import { DiscardDialog } from './discard-dialog.tsx';

const components = new Map<PageEntry, ComponentType>(
  pages.map((page) => [page, lazy(async () => ({ default: await page.load() }))]),
);

export function Shell(): ReactElement {
  const isAnonymous = useStore(caller)?.type === 'anonymous';
  const isAsked = useStore(needsSignIn);
  return (
    <>
      {!isAnonymous && <Console />}
      {isAsked && <SignIn />}
    </>
  );
}

/** The navigation and the current page. Menus and dialogs are rendered above them. */
function Console(): ReactElement {
  const { parts } = useAddress();
  const page = pages.find(({ path }) => path === (parts[0] ?? ''));
  const Component = page === undefined ? NotFound : components.get(page)!;
  useEffect(() => listenForKeys(pages), []);
  const order = useStore(unsignedRequest);
  return (
    <div className={`app ${useStore(isFolded) ? 'rail' : ''}`}>
      <a className="skip" href="#main">
        {useWords({ en: 'Skip to content', de: 'Zum Inhalt' })}
      </a>
      <Navigation current={page} />
      <ErrorBoundary key={page?.path}>
        <Suspense fallback={<Opening page={page} />}>
          <Component />
        </Suspense>
      </ErrorBoundary>
      <TabBar current={page} />
      <Palette />
      <KeyHelp />
      {order !== undefined && <SignDialog request={order} />}
      <DiscardDialog />
      <Toasts />
    </div>
  );
}

function Opening({ page }: { readonly page: PageEntry | undefined }): ReactElement {
  return <Page title={useWords(page?.name ?? { en: '', de: '' })}>{null}</Page>;
}
