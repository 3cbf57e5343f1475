/** Line icons on a grid of 24. They are decoration: the control around one has the name. */

const circle = (x: number, y: number, radius: number): string =>
  `M${x - radius} ${y}a${radius} ${radius} 0 1 0 ${2 * radius} 0a${radius} ${radius} 0 1 0 ${-2 * radius} 0`;

const PATHS = {
  overview: `${circle(12, 6, 3)}${circle(5.5, 18, 2.5)}${circle(18.5, 18, 2.5)}M10.5 8.8 7 15.7M13.5 8.8l3.5 6.9`,
  keys: `${circle(8, 16, 4.5)}M11.3 12.7 20 4M16.5 7.5l3 3`,
  search: `${circle(10.5, 10.5, 6.5)}M15.3 15.3 20.5 20.5`,
  memory: 'M4 4h16v16H4zM13 4v16M13 13h7M4 15h9',
  activity:
    'M12 3c1 4 6 6 6 11.5a6 6 0 0 1-12 0c0-2 1-3.5 2.5-5 .3 1.5 1 2 1.5 2.5 1.5-2.5 1-6 2-9z',
  etcd: 'M12 3 3 8l9 5 9-5zM3 12l9 5 9-5M3 16l9 5 9-5',
  console: 'M4 6l6 6-6 6M13 18h7',
  ring: `${circle(12, 12, 8.5)}${circle(12, 12, 1)}M13 11l5-5`,
  latency: 'M3 13h4l3-8 4 14 3-6h4',
  settings: `${circle(9, 7, 2.5)}${circle(15, 17, 2.5)}M3 7h3.5M11.5 7H21M3 17h9.5M17.5 17H21`,
  logs: 'M4 6h2M10 6h10M4 12h2M10 12h10M4 18h2M10 18h6',
  users: `${circle(9, 8, 3.5)}M2.5 20a6.5 6.5 0 0 1 13 0M16 4.8a3.5 3.5 0 0 1 0 6.4M18 14.5a6.5 6.5 0 0 1 3.5 5.5`,
  audit: 'M12 3 4.5 6v6c0 4.5 3 7.5 7.5 9 4.5-1.5 7.5-4.5 7.5-9V6zM9 12l2.2 2.2L15 10',
  simulator: 'M9 3h6M10 3v6l-5.5 10a1.4 1.4 0 0 0 1.2 2h12.6a1.4 1.4 0 0 0 1.2-2L14 9V3M7 15h10',
  light: `${circle(12, 12, 4)}M12 2v2M12 20v2M2 12h2M20 12h2M5 5l1.4 1.4M17.6 17.6 19 19M5 19l1.4-1.4M17.6 6.4 19 5`,
  dark: 'M20 14.5A8.5 8.5 0 1 1 9.5 4 7 7 0 0 0 20 14.5',
  good: `${circle(12, 12, 9)}M8 12.5l2.7 2.7L16 9.5`,
  warn: 'M12 4 2.8 20h18.4zM12 10v4M12 17v.1',
  bad: `${circle(12, 12, 9)}M9 9l6 6M15 9l-6 6`,
  play: 'M8 5v14l11-7z',
  pause: 'M8 5v14M16 5v14',
  back: 'M15 6l-6 6 6 6',
  forward: 'M9 6l6 6-6 6',
  first: 'M18 6l-6 6 6 6M7 6v12',
  last: 'M6 6l6 6-6 6M17 6v12',
  folder: 'M3 6h6l2 2.5h10V19H3z',
} as const;

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
