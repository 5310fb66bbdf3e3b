SELECT to_tsvector('french', 'aiguë ambiguës égoïsme maïs haïr haïssaient inouïe naïvement archaïque canoë Noël coïncidence');
--> SELECT 1 (to_tsvector 3614)
--> ["'aigu':1 'ambigu':2 'archa':9 'cano':10 'coïncident':12 'haïr':5 'haïss':6 'inouï':7 'maï':4 'naïv':8 'noël':11 'égo':3"]
