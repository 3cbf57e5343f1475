/** Finds a release's notes in the changelog. */

/** The section of `version`, or else the unreleased changes. Null: both are missing or empty. */
export function releaseNotes(changelog: string, version: string): string | null {
  const sections = changelog.split(/^## /m);
  const body = (title: string): string | undefined =>
    sections.find((section) => section.startsWith(`[${title}]`))?.replace(/^.*/, '');
  const text = (body(version) ?? body('Unreleased') ?? '').trim();
  return text === '' ? null : `# APEX-KV ${version}\n\n${text.replace(/^###/gm, '##')}\n`;
}
