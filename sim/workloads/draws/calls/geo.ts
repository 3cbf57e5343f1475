/** Geo commands on the keys of sorted sets. Each search has an order, as the reference needs. */
import type { TypeCalls } from './index.ts';

export const GEO_CALLS: Omit<TypeCalls, 'letter'> = {
  templates: [
    'GEOADD key:z many*located',
    'GEOADD key:z geo-adding located located',
    'GEOPOS key:z many*member',
    'GEOHASH key:z many*member',
    'GEODIST key:z member member length-unit',
    'GEOSEARCH key:z area nearest geo-detail geo-detail',
    'GEOSEARCHSTORE key:z key:z area nearest stored-score',
    'GEORADIUS key:z position radius nearest geo-target',
    'GEORADIUS_RO key:z position radius nearest geo-detail',
    'GEORADIUSBYMEMBER key:z member radius nearest geo-target',
    'GEORADIUSBYMEMBER_RO key:z member radius nearest geo-detail',
  ],
  choices: {
    // Both coordinates lie around a border of the largest tiles.
    degrees: ['0', '0.001', '-0.002', '0.3', '-0.45', '1.7', '-2', '3.25'],
    position: [...Array<string>(19).fill('degrees degrees'), '181 0'],
    located: ['degrees degrees member'],
    'geo-adding': ['NX', 'XX', 'CH', 'Xx CH', 'NX XX', '1', '0 86 M'],
    'length-unit': ['M', 'KM', 'Km', 'FT', 'MI', '?'],
    radius: ['0 M', '300 M', '60 KM', '200000 FT', '150 Mi', '500 KM', '500 KM', '-1 M', '1 ?'],
    origin: ['FROMLONLAT position', 'FROMMEMBER member'],
    area: [
      ...['origin BYRADIUS radius', 'origin BYBOX 400 90 KM', 'origin BYBOX 1 900 MI'],
      ...['BYPOLYGON 4 position position position position', 'BYPOLYGON 2 1 1 2 2'],
    ],
    nearest: ['ASC', 'ASC', 'Desc', 'COUNT 2', 'COUNT 3 DESC', 'COUNT index'],
    'geo-detail': ['', 'WITHDIST', 'WITHDIST', 'WITHHASH', 'WithCoord', 'STOREDIST'],
    'stored-score': ['', 'STOREDIST'],
    'geo-target': ['WITHDIST', 'STORE key:z', 'STOREDIST key:z'],
  },
};
