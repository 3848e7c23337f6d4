PRAGMA page_size = 4096;
PRAGMA auto_vacuum = 0;
PRAGMA application_id = 1718379877;
PRAGMA user_version = 2;
PRAGMA journal_mode = wal;
BEGIN;
CREATE TABLE change ( id INTEGER PRIMARY KEY, key BLOB NOT NULL, value BLOB, created INTEGER NOT NULL, lease INTEGER NOT NULL, version INTEGER NOT NULL, previous INTEGER);
INSERT INTO change VALUES (2097152, CAST('/fleet/machine/00e365eb439e4dffa923b2b847e72378' AS BLOB), CAST('{"address":"10.77.1.11","bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","hostname":"m1","metadata":{"role":"main"},"version":"2.0.0"}' AS BLOB), 2, 4017780884134170799, 1, NULL);
INSERT INTO change VALUES (3145728, CAST('/fleet/engine/leader' AS BLOB), CAST('{"epoch":2,"machine":"00e365eb439e4dffa923b2b847e72378"}' AS BLOB), 3, 4017780884134170799, 1, NULL);
INSERT INTO change VALUES (4194304, CAST('/fleet/machine/de8851cff19a46a59117efc2fc6ecc9b' AS BLOB), CAST('{"address":"10.77.1.12","bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","hostname":"m2","metadata":{"role":"worker"},"version":"2.0.0"}' AS BLOB), 4, 7481739959360838128, 1, NULL);
INSERT INTO change VALUES (5242880, CAST('/fleet/unit/exclusive.service' AS BLOB), CAST('{"desired":"launched","file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","generation":5}' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242881, CAST('/fleet/file/e157e2e201b61fc86446c907deb9c5cc462cdaf0' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity
TimeoutStopSec=1

[X-Fleet]
Exclusive=true
MachineMetadata=role=main
' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242882, CAST('/fleet/unit/global.service' AS BLOB), CAST('{"desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":5}' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242883, CAST('/fleet/file/d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
Global=true
' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242887, CAST('/fleet/file/40542e3495e4e5a76faf6302dabb43a3be6978b5' AS BLOB), CAST('[Unit]
Description=It''s ünïcode

[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242888, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":5}' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (5242889, CAST('/fleet/file/7276d6104dd1bbd1792ce9f6fda685ef7e600ee1' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=worker
' AS BLOB), 5, 0, 1, NULL);
INSERT INTO change VALUES (6291456, CAST('/fleet/schedule/00e365eb439e4dffa923b2b847e72378/exclusive.service' AS BLOB), CAST('{"desired":"launched","exclusive":4,"file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","generation":5}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (6291457, CAST('/fleet/placement/exclusive.service' AS BLOB), CAST('{"generation":5,"machine":"00e365eb439e4dffa923b2b847e72378"}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (6291458, CAST('/fleet/schedule/00e365eb439e4dffa923b2b847e72378/global.service' AS BLOB), CAST('{"desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":5}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (6291459, CAST('/fleet/schedule/de8851cff19a46a59117efc2fc6ecc9b/global.service' AS BLOB), CAST('{"desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":5}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (6291464, CAST('/fleet/schedule/de8851cff19a46a59117efc2fc6ecc9b/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":5}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (6291465, CAST('/fleet/placement/worker.service' AS BLOB), CAST('{"generation":5,"machine":"de8851cff19a46a59117efc2fc6ecc9b"}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (7340032, CAST('/fleet/hold/exclusive.service' AS BLOB), CAST('{"machine":"00e365eb439e4dffa923b2b847e72378","stop":4}' AS BLOB), 7, 0, 1, NULL);
INSERT INTO change VALUES (7340033, CAST('/fleet/held/00e365eb439e4dffa923b2b847e72378/exclusive.service' AS BLOB), CAST('{"machine":"00e365eb439e4dffa923b2b847e72378","stop":4}' AS BLOB), 7, 0, 1, NULL);
INSERT INTO change VALUES (8388608, CAST('/fleet/state/00e365eb439e4dffa923b2b847e72378/global.service' AS BLOB), CAST('{"active":"active","generation":5,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","load":"loaded","state":"launched","sub":"running"}' AS BLOB), 8, 4017780884134170799, 1, NULL);
INSERT INTO change VALUES (9437184, CAST('/fleet/state/de8851cff19a46a59117efc2fc6ecc9b/global.service' AS BLOB), CAST('{"active":"active","generation":5,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","load":"loaded","state":"launched","sub":"running"}' AS BLOB), 9, 7481739959360838128, 1, NULL);
INSERT INTO change VALUES (12582912, CAST('/fleet/state/de8851cff19a46a59117efc2fc6ecc9b/worker.service' AS BLOB), CAST('{"active":"active","generation":5,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","state":"launched","sub":"running"}' AS BLOB), 12, 7481739959360838128, 1, NULL);
INSERT INTO change VALUES (13631488, CAST('/fleet/state/00e365eb439e4dffa923b2b847e72378/exclusive.service' AS BLOB), CAST('{"active":"active","generation":5,"hash":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","load":"loaded","state":"launched","sub":"running"}' AS BLOB), 13, 4017780884134170799, 1, NULL);
INSERT INTO change VALUES (14680064, CAST('/fleet/unit/loaded.service' AS BLOB), CAST('{"desired":"loaded","file":"d593d15223d1b5bdd887a158a8b892ac12823cce","generation":14}' AS BLOB), 14, 0, 1, NULL);
INSERT INTO change VALUES (14680065, CAST('/fleet/file/d593d15223d1b5bdd887a158a8b892ac12823cce' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 14, 0, 1, NULL);
INSERT INTO change VALUES (15728640, CAST('/fleet/schedule/00e365eb439e4dffa923b2b847e72378/loaded.service' AS BLOB), CAST('{"desired":"loaded","file":"d593d15223d1b5bdd887a158a8b892ac12823cce","generation":14}' AS BLOB), 15, 0, 1, NULL);
INSERT INTO change VALUES (15728641, CAST('/fleet/placement/loaded.service' AS BLOB), CAST('{"generation":14,"machine":"00e365eb439e4dffa923b2b847e72378"}' AS BLOB), 15, 0, 1, NULL);
INSERT INTO change VALUES (16777216, CAST('/fleet/state/00e365eb439e4dffa923b2b847e72378/loaded.service' AS BLOB), CAST('{"active":"inactive","generation":14,"hash":"d593d15223d1b5bdd887a158a8b892ac12823cce","load":"loaded","state":"loaded","sub":"dead"}' AS BLOB), 16, 4017780884134170799, 1, NULL);
INSERT INTO change VALUES (17825792, CAST('/fleet/unit/stored@.service' AS BLOB), CAST('{"desired":"inactive","file":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52","generation":17}' AS BLOB), 17, 0, 1, NULL);
INSERT INTO change VALUES (17825793, CAST('/fleet/file/8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity
' AS BLOB), 5, 0, 2, 5242885);
INSERT INTO change VALUES (18874368, CAST('/fleet/unit/unplaced.service' AS BLOB), CAST('{"desired":"launched","file":"a3e46654e5ab78c5d461a821c65f5611b0d7e01b","generation":18}' AS BLOB), 18, 0, 1, NULL);
INSERT INTO change VALUES (18874369, CAST('/fleet/file/a3e46654e5ab78c5d461a821c65f5611b0d7e01b' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=none
' AS BLOB), 18, 0, 1, NULL);
INSERT INTO change VALUES (19922944, CAST('/fleet/placement/unplaced.service' AS BLOB), CAST('{"generation":18,"why":"00e365eb: metadata role=none wanted, has role=main; de8851cf: metadata role=none wanted, has role=worker"}' AS BLOB), 19, 0, 1, NULL);
INSERT INTO change VALUES (20971520, CAST('/fleet/unit/plain.service' AS BLOB), CAST('{"desired":"launched","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5","generation":6,"restart":6}' AS BLOB), 5, 0, 2, 5242886);
INSERT INTO change VALUES (22020096, CAST('/fleet/schedule/00e365eb439e4dffa923b2b847e72378/plain.service' AS BLOB), CAST('{"desired":"launched","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5","generation":6,"restart":6}' AS BLOB), 6, 0, 2, 6291462);
INSERT INTO change VALUES (22020097, CAST('/fleet/placement/plain.service' AS BLOB), CAST('{"generation":6,"machine":"00e365eb439e4dffa923b2b847e72378"}' AS BLOB), 6, 0, 2, 6291463);
INSERT INTO change VALUES (23068672, CAST('/fleet/state/00e365eb439e4dffa923b2b847e72378/plain.service' AS BLOB), CAST('{"active":"active","generation":6,"hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","load":"loaded","state":"launched","sub":"running"}' AS BLOB), 11, 4017780884134170799, 2, 11534336);
INSERT INTO change VALUES (24117249, CAST('/fleet/removed/9f05' AS BLOB), CAST('{}' AS BLOB), 23, 0, 1, NULL);
INSERT INTO change VALUES (25165825, CAST('/fleet/placement/gone.service' AS BLOB), CAST('{"generation":0,"left":["de8851cff19a46a59117efc2fc6ecc9b"]}' AS BLOB), 6, 0, 2, 6291461);
INSERT INTO change VALUES (27262976, CAST('/fleet/metadata/de8851cff19a46a59117efc2fc6ecc9b' AS BLOB), CAST('{"rack":"7"}' AS BLOB), 26, 0, 1, NULL);
INSERT INTO change VALUES (28311552, CAST('/fleet/checkup/ask' AS BLOB), CAST('{"machine":"00e365eb439e4dffa923b2b847e72378"}' AS BLOB), 27, 0, 1, NULL);
INSERT INTO change VALUES (29360128, CAST('/fleet/report/00e365eb439e4dffa923b2b847e72378/37c2066d502c10af' AS BLOB), CAST('{"address":"10.77.1.11","asked":27,"hostname":"m1","late":0,"store":"/var/lib/fleet/store.db","units":4,"version":"2.0.0","wallMs":1704110404887}' AS BLOB), 28, 4017780884134170799, 1, NULL);
INSERT INTO change VALUES (30408704, CAST('/fleet/report/de8851cff19a46a59117efc2fc6ecc9b/67d47ada638c59f0' AS BLOB), CAST('{"address":"10.77.1.12","asked":27,"hostname":"m2","late":0,"store":"http://10.77.1.11:2379","units":2,"version":"2.0.0","wallMs":1704110404891}' AS BLOB), 29, 7481739959360838128, 1, NULL);
INSERT INTO change VALUES (31457280, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":6,"restart":6}' AS BLOB), 5, 0, 2, 5242888);
INSERT INTO change VALUES (32505856, CAST('/fleet/schedule/de8851cff19a46a59117efc2fc6ecc9b/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":6,"restart":6}' AS BLOB), 6, 0, 2, 6291464);
INSERT INTO change VALUES (32505857, CAST('/fleet/placement/worker.service' AS BLOB), CAST('{"generation":6,"machine":"de8851cff19a46a59117efc2fc6ecc9b"}' AS BLOB), 6, 0, 2, 6291465);
INSERT INTO change VALUES (33554432, CAST('/fleet/state/de8851cff19a46a59117efc2fc6ecc9b/worker.service' AS BLOB), CAST('{"active":"active","generation":6,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","state":"launched","sub":"running"}' AS BLOB), 12, 7481739959360838128, 2, 12582912);
INSERT INTO change VALUES (34603008, CAST('/fleet/placement/gone.service' AS BLOB), NULL, 0, 0, 0, 25165825);
INSERT INTO change VALUES (35651584, CAST('/fleet/engine/leader' AS BLOB), NULL, 0, 0, 0, 3145728);
CREATE TABLE live ( key BLOB PRIMARY KEY, change INTEGER NOT NULL, created INTEGER NOT NULL, lease INTEGER NOT NULL, version INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO live VALUES (CAST('/fleet/checkup/ask' AS BLOB), 28311552, 27, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/40542e3495e4e5a76faf6302dabb43a3be6978b5' AS BLOB), 5242887, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/7276d6104dd1bbd1792ce9f6fda685ef7e600ee1' AS BLOB), 5242889, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52' AS BLOB), 17825793, 5, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/file/a3e46654e5ab78c5d461a821c65f5611b0d7e01b' AS BLOB), 18874369, 18, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/d593d15223d1b5bdd887a158a8b892ac12823cce' AS BLOB), 14680065, 14, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6' AS BLOB), 5242883, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/e157e2e201b61fc86446c907deb9c5cc462cdaf0' AS BLOB), 5242881, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/held/00e365eb439e4dffa923b2b847e72378/exclusive.service' AS BLOB), 7340033, 7, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/hold/exclusive.service' AS BLOB), 7340032, 7, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/machine/00e365eb439e4dffa923b2b847e72378' AS BLOB), 2097152, 2, 4017780884134170799, 1);
INSERT INTO live VALUES (CAST('/fleet/machine/de8851cff19a46a59117efc2fc6ecc9b' AS BLOB), 4194304, 4, 7481739959360838128, 1);
INSERT INTO live VALUES (CAST('/fleet/metadata/de8851cff19a46a59117efc2fc6ecc9b' AS BLOB), 27262976, 26, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/exclusive.service' AS BLOB), 6291457, 6, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/loaded.service' AS BLOB), 15728641, 15, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/plain.service' AS BLOB), 22020097, 6, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/placement/unplaced.service' AS BLOB), 19922944, 19, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/worker.service' AS BLOB), 32505857, 6, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/removed/9f05' AS BLOB), 24117249, 23, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/report/00e365eb439e4dffa923b2b847e72378/37c2066d502c10af' AS BLOB), 29360128, 28, 4017780884134170799, 1);
INSERT INTO live VALUES (CAST('/fleet/report/de8851cff19a46a59117efc2fc6ecc9b/67d47ada638c59f0' AS BLOB), 30408704, 29, 7481739959360838128, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/00e365eb439e4dffa923b2b847e72378/exclusive.service' AS BLOB), 6291456, 6, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/00e365eb439e4dffa923b2b847e72378/global.service' AS BLOB), 6291458, 6, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/00e365eb439e4dffa923b2b847e72378/loaded.service' AS BLOB), 15728640, 15, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/00e365eb439e4dffa923b2b847e72378/plain.service' AS BLOB), 22020096, 6, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/schedule/de8851cff19a46a59117efc2fc6ecc9b/global.service' AS BLOB), 6291459, 6, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/de8851cff19a46a59117efc2fc6ecc9b/worker.service' AS BLOB), 32505856, 6, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/state/00e365eb439e4dffa923b2b847e72378/exclusive.service' AS BLOB), 13631488, 13, 4017780884134170799, 1);
INSERT INTO live VALUES (CAST('/fleet/state/00e365eb439e4dffa923b2b847e72378/global.service' AS BLOB), 8388608, 8, 4017780884134170799, 1);
INSERT INTO live VALUES (CAST('/fleet/state/00e365eb439e4dffa923b2b847e72378/loaded.service' AS BLOB), 16777216, 16, 4017780884134170799, 1);
INSERT INTO live VALUES (CAST('/fleet/state/00e365eb439e4dffa923b2b847e72378/plain.service' AS BLOB), 23068672, 11, 4017780884134170799, 2);
INSERT INTO live VALUES (CAST('/fleet/state/de8851cff19a46a59117efc2fc6ecc9b/global.service' AS BLOB), 9437184, 9, 7481739959360838128, 1);
INSERT INTO live VALUES (CAST('/fleet/state/de8851cff19a46a59117efc2fc6ecc9b/worker.service' AS BLOB), 33554432, 12, 7481739959360838128, 2);
INSERT INTO live VALUES (CAST('/fleet/unit/exclusive.service' AS BLOB), 5242880, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/global.service' AS BLOB), 5242882, 5, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/loaded.service' AS BLOB), 14680064, 14, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/plain.service' AS BLOB), 20971520, 5, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/unit/stored@.service' AS BLOB), 17825792, 17, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/unplaced.service' AS BLOB), 18874368, 18, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/worker.service' AS BLOB), 31457280, 5, 0, 2);
CREATE INDEX live_by_lease ON live (lease, key) WHERE lease <> 0;
CREATE TABLE lease (id INTEGER PRIMARY KEY, ttl_s INTEGER NOT NULL, left_us INTEGER);
INSERT INTO lease VALUES (4017780884134170799, 15, 11388813);
INSERT INTO lease VALUES (7481739959360838128, 15, 11911965);
CREATE TABLE setting (name TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO setting VALUES ('compacted', 29);
INSERT INTO setting VALUES ('identity', -7629008237809263572);
COMMIT;
