import { Component, type ReactNode } from 'react';
import { Failure } from '../components/states.tsx';
import { Page } from '../shell/page.tsx';

interface Props {
  readonly children: ReactNode;
}

/** An error boundary that keeps a crashing page from breaking the navigation and other pages. */
export class ErrorBoundary extends Component<Props, { readonly error: unknown }> {
  override state: { readonly error: unknown } = { error: undefined };

  static getDerivedStateFromError(error: unknown): { readonly error: unknown } {
    return { error };
  }

  override render(): ReactNode {
    const { error } = this.state;
    if (error === undefined) return this.props.children;
    return (
      <Page title="ThemisDB">
        <Failure error={error} onRetry={() => location.reload()} />
      </Page>
    );
  }
}
