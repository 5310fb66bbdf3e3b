"""Generates the blocking client, `themisdb/_sync`, from the asynchronous one.

    python tools/make_sync.py            # write
    python tools/make_sync.py --check    # fail if it is not what this would write

Requires ruff, to sort the imports and format the output.
"""

import re
import subprocess
import sys
from pathlib import Path

package = Path(__file__).parent.parent / "src" / "themisdb"
# `runtime.py` cannot be translated by text replacement, so both versions are handwritten.
by_hand = {"runtime.py", "__init__.py"}

replacements = [
    (r"\basync (def|for|with)\b", r"\1"),
    (r"\bawait ", ""),
    (r"\bAwaitable\[(\w+)\]", r"\1"),
    (r"\bAwaitable, ", ""),
    (r"\bAsync(?=[A-Z])", ""),
    (r"\b__a(iter|enter|exit)__\b", r"__\1__"),
    (r"\baclose\b", "close"),
    (r"\bhandle_async_request\b", "handle_request"),
    (r"asynchronous", "blocking"),
]


def translate(text: str) -> str:
    for pattern, replacement in replacements:
        text = re.sub(pattern, replacement, text)
    return f"# Made from _async by tools/make_sync.py.\n{text}"


def tidy(text: str) -> str:
    for command in (["check", "--fix-only", "--select", "I", "--quiet"], ["format"]):
        line = [sys.executable, "-m", "ruff", *command, "--stdin-filename", "src/x.py", "-"]
        text = subprocess.run(
            line, input=text, capture_output=True, text=True, check=True, cwd=package.parent.parent
        ).stdout
    return text


def main() -> int:
    stale: list[str] = []
    for source in sorted((package / "_async").glob("*.py")):
        if source.name in by_hand:
            continue
        target = package / "_sync" / source.name
        text = tidy(translate(source.read_text()))
        if "--check" not in sys.argv:
            target.write_text(text)
        elif not target.exists() or target.read_text() != text:
            stale.append(target.name)
    if stale:
        print(f"{', '.join(stale)}: out of date with _async. Run: python tools/make_sync.py")
    return 1 if stale else 0


if __name__ == "__main__":
    sys.exit(main())
