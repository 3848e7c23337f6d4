PRAGMA page_size = 4096;
PRAGMA auto_vacuum = 0;
PRAGMA application_id = 1718379877;
PRAGMA user_version = 2;
PRAGMA journal_mode = wal;
BEGIN;
CREATE TABLE change ( id INTEGER PRIMARY KEY, key BLOB NOT NULL, value BLOB, created INTEGER NOT NULL, lease INTEGER NOT NULL, version INTEGER NOT NULL, previous INTEGER);
INSERT INTO change VALUES (2097152, CAST('/fleet/machine/846100a135404fc5ba9e2d423ecc1fbd' AS BLOB), CAST('{"address":"10.77.1.11","bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","facts":{"arch":"x86-64","cores":"2","memory":"24101"},"hostname":"m1","metadata":{"role":"main"},"quadlet":true,"version":"2.0.0"}' AS BLOB), 2, 2503818223968261444, 1, NULL);
INSERT INTO change VALUES (3145728, CAST('/fleet/engine/leader' AS BLOB), CAST('{"epoch":2,"machine":"846100a135404fc5ba9e2d423ecc1fbd"}' AS BLOB), 3, 2503818223968261444, 1, NULL);
INSERT INTO change VALUES (4194304, CAST('/fleet/machine/3de7e717aaaf4c4c93d7da45263da695' AS BLOB), CAST('{"address":"10.77.1.12","bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","facts":{"arch":"x86-64","cores":"2","memory":"24101"},"hostname":"m2","metadata":{"role":"worker"},"quadlet":true,"version":"2.0.0"}' AS BLOB), 4, 5967559395785427381, 1, NULL);
INSERT INTO change VALUES (5242880, CAST('/fleet/unit/exclusive.service' AS BLOB), CAST('{"desired":"launched","file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","generation":5,"global":false}' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242881, CAST('/fleet/versions/exclusive.service' AS BLOB), CAST('{"versions":[{"at":1704110404,"by":"root@m1","file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0"}]}' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242882, CAST('/fleet/unit/global.service' AS BLOB), CAST('{"desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":5,"global":true}' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242883, CAST('/fleet/versions/global.service' AS BLOB), CAST('{"versions":[{"at":1704110404,"by":"root@m1","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6"}]}' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242887, CAST('/fleet/versions/plain.service' AS BLOB), CAST('{"versions":[{"at":1704110404,"by":"root@m1","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5"}]}' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242888, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":5,"global":false}' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242889, CAST('/fleet/versions/worker.service' AS BLOB), CAST('{"versions":[{"at":1704110404,"by":"root@m1","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1"}]}' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242890, CAST('/fleet/file/e157e2e201b61fc86446c907deb9c5cc462cdaf0' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity
TimeoutStopSec=1

[X-Fleet]
Exclusive=true
MachineMetadata=role=main
' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242891, CAST('/fleet/file/d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
Global=true
' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242893, CAST('/fleet/file/40542e3495e4e5a76faf6302dabb43a3be6978b5' AS BLOB), CAST('[Unit]
Description=It''s ünïcode

[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242894, CAST('/fleet/file/7276d6104dd1bbd1792ce9f6fda685ef7e600ee1' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=worker
' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (6291456, CAST('/fleet/schedule/846100a135404fc5ba9e2d423ecc1fbd/exclusive.service' AS BLOB), CAST('{"desired":"launched","exclusive":4,"file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","generation":5}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (6291457, CAST('/fleet/placement/exclusive.service' AS BLOB), CAST('{"generation":5,"machine":"846100a135404fc5ba9e2d423ecc1fbd"}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (6291458, CAST('/fleet/schedule/3de7e717aaaf4c4c93d7da45263da695/global.service' AS BLOB), CAST('{"desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":5}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (6291459, CAST('/fleet/schedule/846100a135404fc5ba9e2d423ecc1fbd/global.service' AS BLOB), CAST('{"desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":5}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (6291464, CAST('/fleet/schedule/3de7e717aaaf4c4c93d7da45263da695/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":5}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (6291465, CAST('/fleet/placement/worker.service' AS BLOB), CAST('{"generation":5,"machine":"3de7e717aaaf4c4c93d7da45263da695"}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (7340032, CAST('/fleet/hold/exclusive.service' AS BLOB), CAST('{"machine":"846100a135404fc5ba9e2d423ecc1fbd","stop":4}' AS BLOB), 7, 0, 1, NULL);
INSERT INTO change VALUES (7340033, CAST('/fleet/held/846100a135404fc5ba9e2d423ecc1fbd/exclusive.service' AS BLOB), CAST('{"machine":"846100a135404fc5ba9e2d423ecc1fbd","stop":4}' AS BLOB), 7, 0, 1, NULL);
INSERT INTO change VALUES (8388608, CAST('/fleet/state/3de7e717aaaf4c4c93d7da45263da695/global.service' AS BLOB), CAST('{"active":"active","generation":5,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","load":"loaded","state":"launched","sub":"running"}' AS BLOB), 8, 5967559395785427381, 1, NULL);
INSERT INTO change VALUES (10485760, CAST('/fleet/state/846100a135404fc5ba9e2d423ecc1fbd/global.service' AS BLOB), CAST('{"active":"active","generation":5,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","load":"loaded","state":"launched","sub":"running"}' AS BLOB), 10, 2503818223968261444, 1, NULL);
INSERT INTO change VALUES (11534336, CAST('/fleet/state/3de7e717aaaf4c4c93d7da45263da695/worker.service' AS BLOB), CAST('{"active":"active","generation":5,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","state":"launched","sub":"running"}' AS BLOB), 11, 5967559395785427381, 1, NULL);
INSERT INTO change VALUES (13631488, CAST('/fleet/state/846100a135404fc5ba9e2d423ecc1fbd/exclusive.service' AS BLOB), CAST('{"active":"active","generation":5,"hash":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","load":"loaded","state":"launched","sub":"running"}' AS BLOB), 13, 2503818223968261444, 1, NULL);
INSERT INTO change VALUES (14680064, CAST('/fleet/unit/loaded.service' AS BLOB), CAST('{"desired":"loaded","file":"d593d15223d1b5bdd887a158a8b892ac12823cce","generation":14,"global":false}' AS BLOB), 14, 0, 1, NULL);
INSERT INTO change VALUES (14680065, CAST('/fleet/versions/loaded.service' AS BLOB), CAST('{"versions":[{"at":1704110404,"by":"root@m1","file":"d593d15223d1b5bdd887a158a8b892ac12823cce"}]}' AS BLOB), 14, 0, 1, NULL);
INSERT INTO change VALUES (14680066, CAST('/fleet/file/d593d15223d1b5bdd887a158a8b892ac12823cce' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 14, 0, 1, NULL);
INSERT INTO change VALUES (15728640, CAST('/fleet/schedule/846100a135404fc5ba9e2d423ecc1fbd/loaded.service' AS BLOB), CAST('{"desired":"loaded","file":"d593d15223d1b5bdd887a158a8b892ac12823cce","generation":14}' AS BLOB), 15, 0, 1, NULL);
INSERT INTO change VALUES (15728641, CAST('/fleet/placement/loaded.service' AS BLOB), CAST('{"generation":14,"machine":"846100a135404fc5ba9e2d423ecc1fbd"}' AS BLOB), 15, 0, 1, NULL);
INSERT INTO change VALUES (16777216, CAST('/fleet/state/846100a135404fc5ba9e2d423ecc1fbd/loaded.service' AS BLOB), CAST('{"active":"inactive","generation":14,"hash":"d593d15223d1b5bdd887a158a8b892ac12823cce","load":"loaded","state":"loaded","sub":"dead"}' AS BLOB), 16, 2503818223968261444, 1, NULL);
INSERT INTO change VALUES (17825792, CAST('/fleet/unit/stored@.service' AS BLOB), CAST('{"desired":"inactive","file":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52","generation":17,"global":false}' AS BLOB), 17, 0, 1, NULL);
INSERT INTO change VALUES (17825793, CAST('/fleet/versions/stored@.service' AS BLOB), CAST('{"versions":[{"at":1704110405,"by":"root@m1","file":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52"}]}' AS BLOB), 17, 0, 1, NULL);
INSERT INTO change VALUES (17825794, CAST('/fleet/file/8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity
' AS BLOB), 5, 0, 2, 5242892);
INSERT INTO change VALUES (18874368, CAST('/fleet/unit/unplaced.service' AS BLOB), CAST('{"desired":"launched","file":"a3e46654e5ab78c5d461a821c65f5611b0d7e01b","generation":18,"global":false}' AS BLOB), 18, 0, 1, NULL);
INSERT INTO change VALUES (18874369, CAST('/fleet/versions/unplaced.service' AS BLOB), CAST('{"versions":[{"at":1704110405,"by":"root@m1","file":"a3e46654e5ab78c5d461a821c65f5611b0d7e01b"}]}' AS BLOB), 18, 0, 1, NULL);
INSERT INTO change VALUES (18874370, CAST('/fleet/file/a3e46654e5ab78c5d461a821c65f5611b0d7e01b' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=none
' AS BLOB), 18, 0, 1, NULL);
INSERT INTO change VALUES (19922944, CAST('/fleet/placement/unplaced.service' AS BLOB), CAST('{"generation":18,"why":"3de7e717: metadata role=none wanted, has role=worker; 846100a1: metadata role=none wanted, has role=main"}' AS BLOB), 19, 0, 1, NULL);
INSERT INTO change VALUES (20971520, CAST('/fleet/unit/plain.service' AS BLOB), CAST('{"desired":"launched","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5","generation":6,"global":false,"restart":6}' AS BLOB), 5, 0, 2, 5242886);
INSERT INTO change VALUES (22020096, CAST('/fleet/schedule/846100a135404fc5ba9e2d423ecc1fbd/plain.service' AS BLOB), CAST('{"desired":"launched","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5","generation":6,"restart":6}' AS BLOB), 6, 0, 2, 6291462);
INSERT INTO change VALUES (22020097, CAST('/fleet/placement/plain.service' AS BLOB), CAST('{"generation":6,"machine":"846100a135404fc5ba9e2d423ecc1fbd"}' AS BLOB), 6, 0, 2, 6291463);
INSERT INTO change VALUES (23068672, CAST('/fleet/state/846100a135404fc5ba9e2d423ecc1fbd/plain.service' AS BLOB), CAST('{"active":"active","generation":6,"hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","load":"loaded","state":"launched","sub":"running"}' AS BLOB), 12, 2503818223968261444, 2, 12582912);
INSERT INTO change VALUES (24117250, CAST('/fleet/removed/9f05' AS BLOB), CAST('{}' AS BLOB), 23, 0, 1, NULL);
INSERT INTO change VALUES (27262976, CAST('/fleet/metadata/3de7e717aaaf4c4c93d7da45263da695' AS BLOB), CAST('{"rack":"7"}' AS BLOB), 26, 0, 1, NULL);
INSERT INTO change VALUES (28311552, CAST('/fleet/kept/271ac93c44ac198d92e706c6d6f1d84aefcfa337' AS BLOB), CAST('first
' AS BLOB), 27, 0, 1, NULL);
INSERT INTO change VALUES (29360128, CAST('/fleet/unit/migrate.service' AS BLOB), CAST('{"desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","generation":28,"global":false}' AS BLOB), 28, 0, 1, NULL);
INSERT INTO change VALUES (29360129, CAST('/fleet/versions/migrate.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110408,"by":"root@m1","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b"}]}' AS BLOB), 28, 0, 1, NULL);
INSERT INTO change VALUES (29360130, CAST('/fleet/unit/tick.service' AS BLOB), CAST('{"desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","generation":28,"global":false}' AS BLOB), 28, 0, 1, NULL);
INSERT INTO change VALUES (29360131, CAST('/fleet/versions/tick.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110408,"by":"root@m1","file":"681bfedd89901a47deb7f02909b6071bdd0c2854"}]}' AS BLOB), 28, 0, 1, NULL);
INSERT INTO change VALUES (29360132, CAST('/fleet/unit/tick.timer' AS BLOB), CAST('{"desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","generation":28,"global":false}' AS BLOB), 28, 0, 1, NULL);
INSERT INTO change VALUES (29360133, CAST('/fleet/versions/tick.timer' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110408,"by":"root@m1","file":"05770b09405f72e769fe5ad97d8abff9c19bef76"}]}' AS BLOB), 28, 0, 1, NULL);
INSERT INTO change VALUES (29360140, CAST('/fleet/file/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), CAST('[Service]
ExecStart=/bin/touch /run/migrated
Type=oneshot

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 28, 0, 1, NULL);
INSERT INTO change VALUES (29360141, CAST('/fleet/file/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), CAST('[Service]
ExecStart=/bin/true
Type=oneshot

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 28, 0, 1, NULL);
INSERT INTO change VALUES (29360142, CAST('/fleet/file/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), CAST('[Timer]
OnCalendar=2099-01-01
Persistent=true

[X-Fleet]
MachineOf=tick.service
' AS BLOB), 28, 0, 1, NULL);
INSERT INTO change VALUES (29360143, CAST('/fleet/file/2c7c2b351b2911bb84a696775975d3a3c83482c0' AS BLOB), CAST('[Service]
ExecStart=/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''
Environment=TAG=2

[X-Fleet]
File=web.conf 271ac93c44ac198d92e706c6d6f1d84aefcfa337
Memory=16M
MachineMetadata=role=worker
' AS BLOB), 28, 0, 1, NULL);
INSERT INTO change VALUES (30408704, CAST('/fleet/schedule/846100a135404fc5ba9e2d423ecc1fbd/migrate.service' AS BLOB), CAST('{"desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","generation":28}' AS BLOB), 29, 0, 1, NULL);
INSERT INTO change VALUES (30408705, CAST('/fleet/placement/migrate.service' AS BLOB), CAST('{"generation":28,"machine":"846100a135404fc5ba9e2d423ecc1fbd"}' AS BLOB), 29, 0, 1, NULL);
INSERT INTO change VALUES (30408706, CAST('/fleet/schedule/846100a135404fc5ba9e2d423ecc1fbd/tick.service' AS BLOB), CAST('{"desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","generation":28}' AS BLOB), 29, 0, 1, NULL);
INSERT INTO change VALUES (30408707, CAST('/fleet/placement/tick.service' AS BLOB), CAST('{"generation":28,"machine":"846100a135404fc5ba9e2d423ecc1fbd"}' AS BLOB), 29, 0, 1, NULL);
INSERT INTO change VALUES (30408712, CAST('/fleet/schedule/846100a135404fc5ba9e2d423ecc1fbd/tick.timer' AS BLOB), CAST('{"desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","generation":28}' AS BLOB), 29, 0, 1, NULL);
INSERT INTO change VALUES (30408713, CAST('/fleet/placement/tick.timer' AS BLOB), CAST('{"generation":28,"machine":"846100a135404fc5ba9e2d423ecc1fbd"}' AS BLOB), 29, 0, 1, NULL);
INSERT INTO change VALUES (31457280, CAST('/fleet/state/846100a135404fc5ba9e2d423ecc1fbd/tick.service' AS BLOB), CAST('{"active":"inactive","generation":28,"hash":"681bfedd89901a47deb7f02909b6071bdd0c2854","load":"loaded","state":"loaded","sub":"dead"}' AS BLOB), 30, 2503818223968261444, 1, NULL);
INSERT INTO change VALUES (33554432, CAST('/fleet/job/tick.timer' AS BLOB), CAST('{"bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","generation":0,"last":1704110408354624,"machine":"846100a135404fc5ba9e2d423ecc1fbd"}' AS BLOB), 32, 0, 1, NULL);
INSERT INTO change VALUES (34603008, CAST('/fleet/state/846100a135404fc5ba9e2d423ecc1fbd/tick.timer' AS BLOB), CAST('{"active":"active","generation":28,"hash":"05770b09405f72e769fe5ad97d8abff9c19bef76","load":"loaded","state":"launched","sub":"waiting"}' AS BLOB), 30, 2503818223968261444, 2, 31457281);
INSERT INTO change VALUES (37748736, CAST('/fleet/job/migrate.service' AS BLOB), CAST('{"bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","ended":true,"generation":28,"machine":"846100a135404fc5ba9e2d423ecc1fbd"}' AS BLOB), 31, 0, 2, 32505856);
INSERT INTO change VALUES (38797312, CAST('/fleet/state/846100a135404fc5ba9e2d423ecc1fbd/migrate.service' AS BLOB), CAST('{"active":"inactive","generation":28,"hash":"235ef1048c751dd77a64fd6d5782ce6b0801609b","load":"loaded","state":"launched","sub":"dead"}' AS BLOB), 37, 2503818223968261444, 1, NULL);
INSERT INTO change VALUES (41943040, CAST('/fleet/unit/web@1.service' AS BLOB), CAST('{"desired":"launched","file":"184427ffa384a07cd157dc1c24e335a10e51c028","generation":29,"global":false}' AS BLOB), 28, 0, 2, 29360136);
INSERT INTO change VALUES (41943041, CAST('/fleet/versions/web@1.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110408,"by":"root@m1","file":"184427ffa384a07cd157dc1c24e335a10e51c028","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110408,"by":"root@m1","file":"2c7c2b351b2911bb84a696775975d3a3c83482c0","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 28, 0, 2, 29360137);
INSERT INTO change VALUES (42991616, CAST('/fleet/schedule/3de7e717aaaf4c4c93d7da45263da695/web@1.service' AS BLOB), CAST('{"desired":"launched","file":"184427ffa384a07cd157dc1c24e335a10e51c028","generation":29,"memory":16}' AS BLOB), 29, 0, 2, 30408708);
INSERT INTO change VALUES (42991617, CAST('/fleet/placement/web@1.service' AS BLOB), CAST('{"generation":29,"machine":"3de7e717aaaf4c4c93d7da45263da695"}' AS BLOB), 29, 0, 2, 30408709);
INSERT INTO change VALUES (44040192, CAST('/fleet/state/3de7e717aaaf4c4c93d7da45263da695/web@1.service' AS BLOB), CAST('{"active":"active","generation":29,"hash":"184427ffa384a07cd157dc1c24e335a10e51c028","load":"loaded","state":"launched","sub":"running"}' AS BLOB), 34, 5967559395785427381, 2, 35651584);
INSERT INTO change VALUES (46137344, CAST('/fleet/unit/web@2.service' AS BLOB), CAST('{"desired":"launched","file":"184427ffa384a07cd157dc1c24e335a10e51c028","generation":29,"global":false}' AS BLOB), 28, 0, 2, 29360138);
INSERT INTO change VALUES (46137345, CAST('/fleet/versions/web@2.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110408,"by":"root@m1","file":"184427ffa384a07cd157dc1c24e335a10e51c028","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110408,"by":"root@m1","file":"2c7c2b351b2911bb84a696775975d3a3c83482c0","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 28, 0, 2, 29360139);
INSERT INTO change VALUES (47185920, CAST('/fleet/schedule/3de7e717aaaf4c4c93d7da45263da695/web@2.service' AS BLOB), CAST('{"desired":"launched","file":"184427ffa384a07cd157dc1c24e335a10e51c028","generation":29,"memory":16}' AS BLOB), 29, 0, 2, 30408710);
INSERT INTO change VALUES (47185921, CAST('/fleet/placement/web@2.service' AS BLOB), CAST('{"generation":29,"machine":"3de7e717aaaf4c4c93d7da45263da695"}' AS BLOB), 29, 0, 2, 30408711);
INSERT INTO change VALUES (48234496, CAST('/fleet/state/3de7e717aaaf4c4c93d7da45263da695/web@2.service' AS BLOB), CAST('{"active":"active","generation":29,"hash":"184427ffa384a07cd157dc1c24e335a10e51c028","load":"loaded","state":"launched","sub":"running"}' AS BLOB), 35, 5967559395785427381, 2, 36700160);
INSERT INTO change VALUES (49283072, CAST('/fleet/kept/7bee8f3b184e1e141ff76efe369c3b8bfc50e64c' AS BLOB), CAST('second
' AS BLOB), 39, 0, 3, 45088768);
INSERT INTO change VALUES (50331648, CAST('/fleet/unit/web@.service' AS BLOB), CAST('{"desired":"inactive","file":"184427ffa384a07cd157dc1c24e335a10e51c028","generation":29,"global":false}' AS BLOB), 28, 0, 2, 29360134);
INSERT INTO change VALUES (50331649, CAST('/fleet/versions/web@.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110409,"by":"root@m1","file":"184427ffa384a07cd157dc1c24e335a10e51c028","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110408,"by":"root@m1","file":"2c7c2b351b2911bb84a696775975d3a3c83482c0","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 28, 0, 2, 29360135);
INSERT INTO change VALUES (50331650, CAST('/fleet/file/184427ffa384a07cd157dc1c24e335a10e51c028' AS BLOB), CAST('[Service]
ExecStart=/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''
Environment=TAG=2

[X-Fleet]
File=web.conf 7bee8f3b184e1e141ff76efe369c3b8bfc50e64c
Memory=16M
MachineMetadata=role=worker
' AS BLOB), 40, 0, 3, 46137346);
INSERT INTO change VALUES (50331651, CAST('/fleet/kept/2c7c2b351b2911bb84a696775975d3a3c83482c0' AS BLOB), CAST('[Service]
ExecStart=/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''
Environment=TAG=2

[X-Fleet]
File=web.conf 271ac93c44ac198d92e706c6d6f1d84aefcfa337
Memory=16M
MachineMetadata=role=worker
' AS BLOB), 40, 0, 3, 46137347);
INSERT INTO change VALUES (51380224, CAST('/fleet/unit/app.container' AS BLOB), CAST('{"desired":"inactive","file":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","generation":49,"global":false}' AS BLOB), 49, 0, 1, NULL);
INSERT INTO change VALUES (51380225, CAST('/fleet/versions/app.container' AS BLOB), CAST('{"versions":[{"at":1704110409,"by":"root@m1","file":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391"}]}' AS BLOB), 49, 0, 1, NULL);
INSERT INTO change VALUES (51380226, CAST('/fleet/file/4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391' AS BLOB), CAST('[Container]
Image=registry.test/app:1
' AS BLOB), 49, 0, 1, NULL);
INSERT INTO change VALUES (52428800, CAST('/fleet/checkup/ask' AS BLOB), CAST('{"machine":"846100a135404fc5ba9e2d423ecc1fbd"}' AS BLOB), 50, 0, 1, NULL);
INSERT INTO change VALUES (53477376, CAST('/fleet/report/846100a135404fc5ba9e2d423ecc1fbd/22bf5968adc71544' AS BLOB), CAST('{"address":"10.77.1.11","asked":50,"hostname":"m1","late":0,"store":"/var/lib/fleet/store.db","units":7,"version":"2.0.0","wallMs":1704110409575}' AS BLOB), 51, 2503818223968261444, 1, NULL);
INSERT INTO change VALUES (54525952, CAST('/fleet/report/3de7e717aaaf4c4c93d7da45263da695/52d107a729d5c9b5' AS BLOB), CAST('{"address":"10.77.1.12","asked":50,"hostname":"m2","late":0,"store":"http://10.77.1.11:2379","units":4,"version":"2.0.0","wallMs":1704110409579}' AS BLOB), 52, 5967559395785427381, 1, NULL);
INSERT INTO change VALUES (55574528, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":6,"global":false,"restart":6}' AS BLOB), 5, 0, 2, 5242888);
INSERT INTO change VALUES (56623104, CAST('/fleet/schedule/3de7e717aaaf4c4c93d7da45263da695/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":6,"restart":6}' AS BLOB), 6, 0, 2, 6291464);
INSERT INTO change VALUES (56623105, CAST('/fleet/placement/worker.service' AS BLOB), CAST('{"generation":6,"machine":"3de7e717aaaf4c4c93d7da45263da695"}' AS BLOB), 6, 0, 2, 6291465);
INSERT INTO change VALUES (57671680, CAST('/fleet/state/3de7e717aaaf4c4c93d7da45263da695/worker.service' AS BLOB), CAST('{"active":"active","generation":6,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","state":"launched","sub":"running"}' AS BLOB), 11, 5967559395785427381, 2, 11534336);
INSERT INTO change VALUES (58720256, CAST('/fleet/engine/leader' AS BLOB), NULL, 0, 0, 0, 3145728);
CREATE TABLE live ( key BLOB PRIMARY KEY, change INTEGER NOT NULL, created INTEGER NOT NULL, lease INTEGER NOT NULL, version INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO live VALUES (CAST('/fleet/checkup/ask' AS BLOB), 52428800, 50, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), 29360142, 28, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/184427ffa384a07cd157dc1c24e335a10e51c028' AS BLOB), 50331650, 40, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/file/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), 29360140, 28, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/2c7c2b351b2911bb84a696775975d3a3c83482c0' AS BLOB), 29360143, 28, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/40542e3495e4e5a76faf6302dabb43a3be6978b5' AS BLOB), 5242893, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391' AS BLOB), 51380226, 49, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), 29360141, 28, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/7276d6104dd1bbd1792ce9f6fda685ef7e600ee1' AS BLOB), 5242894, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52' AS BLOB), 17825794, 5, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/file/a3e46654e5ab78c5d461a821c65f5611b0d7e01b' AS BLOB), 18874370, 18, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/d593d15223d1b5bdd887a158a8b892ac12823cce' AS BLOB), 14680066, 14, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6' AS BLOB), 5242891, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/e157e2e201b61fc86446c907deb9c5cc462cdaf0' AS BLOB), 5242890, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/held/846100a135404fc5ba9e2d423ecc1fbd/exclusive.service' AS BLOB), 7340033, 7, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/hold/exclusive.service' AS BLOB), 7340032, 7, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/job/migrate.service' AS BLOB), 37748736, 31, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/job/tick.timer' AS BLOB), 33554432, 32, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/271ac93c44ac198d92e706c6d6f1d84aefcfa337' AS BLOB), 28311552, 27, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/2c7c2b351b2911bb84a696775975d3a3c83482c0' AS BLOB), 50331651, 40, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/7bee8f3b184e1e141ff76efe369c3b8bfc50e64c' AS BLOB), 49283072, 39, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/machine/3de7e717aaaf4c4c93d7da45263da695' AS BLOB), 4194304, 4, 5967559395785427381, 1);
INSERT INTO live VALUES (CAST('/fleet/machine/846100a135404fc5ba9e2d423ecc1fbd' AS BLOB), 2097152, 2, 2503818223968261444, 1);
INSERT INTO live VALUES (CAST('/fleet/metadata/3de7e717aaaf4c4c93d7da45263da695' AS BLOB), 27262976, 26, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/exclusive.service' AS BLOB), 6291457, 6, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/loaded.service' AS BLOB), 15728641, 15, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/migrate.service' AS BLOB), 30408705, 29, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/plain.service' AS BLOB), 22020097, 6, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/placement/tick.service' AS BLOB), 30408707, 29, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/tick.timer' AS BLOB), 30408713, 29, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/unplaced.service' AS BLOB), 19922944, 19, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/web@1.service' AS BLOB), 42991617, 29, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/placement/web@2.service' AS BLOB), 47185921, 29, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/placement/worker.service' AS BLOB), 56623105, 6, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/removed/9f05' AS BLOB), 24117250, 23, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/report/3de7e717aaaf4c4c93d7da45263da695/52d107a729d5c9b5' AS BLOB), 54525952, 52, 5967559395785427381, 1);
INSERT INTO live VALUES (CAST('/fleet/report/846100a135404fc5ba9e2d423ecc1fbd/22bf5968adc71544' AS BLOB), 53477376, 51, 2503818223968261444, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/3de7e717aaaf4c4c93d7da45263da695/global.service' AS BLOB), 6291458, 6, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/3de7e717aaaf4c4c93d7da45263da695/web@1.service' AS BLOB), 42991616, 29, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/schedule/3de7e717aaaf4c4c93d7da45263da695/web@2.service' AS BLOB), 47185920, 29, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/schedule/3de7e717aaaf4c4c93d7da45263da695/worker.service' AS BLOB), 56623104, 6, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/schedule/846100a135404fc5ba9e2d423ecc1fbd/exclusive.service' AS BLOB), 6291456, 6, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/846100a135404fc5ba9e2d423ecc1fbd/global.service' AS BLOB), 6291459, 6, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/846100a135404fc5ba9e2d423ecc1fbd/loaded.service' AS BLOB), 15728640, 15, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/846100a135404fc5ba9e2d423ecc1fbd/migrate.service' AS BLOB), 30408704, 29, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/846100a135404fc5ba9e2d423ecc1fbd/plain.service' AS BLOB), 22020096, 6, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/schedule/846100a135404fc5ba9e2d423ecc1fbd/tick.service' AS BLOB), 30408706, 29, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/846100a135404fc5ba9e2d423ecc1fbd/tick.timer' AS BLOB), 30408712, 29, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/state/3de7e717aaaf4c4c93d7da45263da695/global.service' AS BLOB), 8388608, 8, 5967559395785427381, 1);
INSERT INTO live VALUES (CAST('/fleet/state/3de7e717aaaf4c4c93d7da45263da695/web@1.service' AS BLOB), 44040192, 34, 5967559395785427381, 2);
INSERT INTO live VALUES (CAST('/fleet/state/3de7e717aaaf4c4c93d7da45263da695/web@2.service' AS BLOB), 48234496, 35, 5967559395785427381, 2);
INSERT INTO live VALUES (CAST('/fleet/state/3de7e717aaaf4c4c93d7da45263da695/worker.service' AS BLOB), 57671680, 11, 5967559395785427381, 2);
INSERT INTO live VALUES (CAST('/fleet/state/846100a135404fc5ba9e2d423ecc1fbd/exclusive.service' AS BLOB), 13631488, 13, 2503818223968261444, 1);
INSERT INTO live VALUES (CAST('/fleet/state/846100a135404fc5ba9e2d423ecc1fbd/global.service' AS BLOB), 10485760, 10, 2503818223968261444, 1);
INSERT INTO live VALUES (CAST('/fleet/state/846100a135404fc5ba9e2d423ecc1fbd/loaded.service' AS BLOB), 16777216, 16, 2503818223968261444, 1);
INSERT INTO live VALUES (CAST('/fleet/state/846100a135404fc5ba9e2d423ecc1fbd/migrate.service' AS BLOB), 38797312, 37, 2503818223968261444, 1);
INSERT INTO live VALUES (CAST('/fleet/state/846100a135404fc5ba9e2d423ecc1fbd/plain.service' AS BLOB), 23068672, 12, 2503818223968261444, 2);
INSERT INTO live VALUES (CAST('/fleet/state/846100a135404fc5ba9e2d423ecc1fbd/tick.service' AS BLOB), 31457280, 30, 2503818223968261444, 1);
INSERT INTO live VALUES (CAST('/fleet/state/846100a135404fc5ba9e2d423ecc1fbd/tick.timer' AS BLOB), 34603008, 30, 2503818223968261444, 2);
INSERT INTO live VALUES (CAST('/fleet/unit/app.container' AS BLOB), 51380224, 49, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/exclusive.service' AS BLOB), 5242880, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/global.service' AS BLOB), 5242882, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/loaded.service' AS BLOB), 14680064, 14, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/migrate.service' AS BLOB), 29360128, 28, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/plain.service' AS BLOB), 20971520, 5, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/unit/stored@.service' AS BLOB), 17825792, 17, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/tick.service' AS BLOB), 29360130, 28, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/tick.timer' AS BLOB), 29360132, 28, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/unplaced.service' AS BLOB), 18874368, 18, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/web@.service' AS BLOB), 50331648, 28, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/unit/web@1.service' AS BLOB), 41943040, 28, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/unit/web@2.service' AS BLOB), 46137344, 28, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/unit/worker.service' AS BLOB), 55574528, 5, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/versions/app.container' AS BLOB), 51380225, 49, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/exclusive.service' AS BLOB), 5242881, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/global.service' AS BLOB), 5242883, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/loaded.service' AS BLOB), 14680065, 14, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/migrate.service' AS BLOB), 29360129, 28, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/plain.service' AS BLOB), 5242887, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/stored@.service' AS BLOB), 17825793, 17, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/tick.service' AS BLOB), 29360131, 28, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/tick.timer' AS BLOB), 29360133, 28, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/unplaced.service' AS BLOB), 18874369, 18, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/web@.service' AS BLOB), 50331649, 28, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/versions/web@1.service' AS BLOB), 41943041, 28, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/versions/web@2.service' AS BLOB), 46137345, 28, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/versions/worker.service' AS BLOB), 5242889, 5, 0, 1);
CREATE INDEX live_by_lease ON live (lease, key) WHERE lease <> 0;
CREATE TABLE lease (id INTEGER PRIMARY KEY, ttl_s INTEGER NOT NULL, left_us INTEGER);
INSERT INTO lease VALUES (2503818223968261444, 15, 13819010);
INSERT INTO lease VALUES (5967559395785427381, 15, 9759593);
CREATE TABLE setting (name TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO setting VALUES ('compacted', 52);
INSERT INTO setting VALUES ('identity', 2692031623575625979);
COMMIT;
