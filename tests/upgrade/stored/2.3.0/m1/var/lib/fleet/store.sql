PRAGMA page_size = 4096;
PRAGMA auto_vacuum = 0;
PRAGMA application_id = 1718379877;
PRAGMA user_version = 2;
PRAGMA journal_mode = wal;
BEGIN;
CREATE TABLE change ( id INTEGER PRIMARY KEY, key BLOB NOT NULL, value BLOB, created INTEGER NOT NULL, lease INTEGER NOT NULL, version INTEGER NOT NULL, previous INTEGER);
INSERT INTO change VALUES (2097152, CAST('/fleet/machine/40f79b232e7949b198875310f91de0cd' AS BLOB), CAST('{"address":"10.77.1.11","api":"https://10.77.1.11:4443","authority":true,"bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","facts":{"arch":"x86-64","cores":"2","memory":"24101"},"hostname":"m1","level":4,"metadata":{"role":"main"},"quadlet":true,"store":true,"ttl":15,"version":"2.2.0"}' AS BLOB), 2, 63734114629040805, 1, NULL);
INSERT INTO change VALUES (3145728, CAST('/fleet/engine/leader' AS BLOB), CAST('{"epoch":2,"machine":"40f79b232e7949b198875310f91de0cd"}' AS BLOB), 3, 63734114629040805, 1, NULL);
INSERT INTO change VALUES (4194304, CAST('/fleet/key/2c0f6610e23e5bd776085241bbaec3cb0184b123a6211aba9dc759471f5dcbcd' AS BLOB), CAST('{"hostname":"m1","issued":1704110403,"kind":"machine","name":"40f79b232e7949b198875310f91de0cd"}' AS BLOB), 4, 0, 1, NULL);
INSERT INTO change VALUES (6291456, CAST('/fleet/token/44baad8b8558' AS BLOB), CAST('{"by":"user:root","created":1704110404,"expires":1704196804,"hash":"51cd83e26d307831549ceba4f25c9ac51a017e5222e25f0108bc52a4488a56e0","kind":"machine"}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (7340032, CAST('/fleet/key/d1b45e37b12eab76627e1e9876a33fed8ce59b7ecb0022ddb5dc088fe778c9d4' AS BLOB), CAST('{"by":"user:root","hostname":"m2","issued":1704110405,"kind":"machine","name":"c498d91bb8264b9583e65c494a2ee09f"}' AS BLOB), 7, 0, 1, NULL);
INSERT INTO change VALUES (8388608, CAST('/fleet/machine/c498d91bb8264b9583e65c494a2ee09f' AS BLOB), CAST('{"address":"10.77.1.12","api":"https://10.77.1.12:4443","bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","facts":{"arch":"x86-64","cores":"2","memory":"24101"},"hostname":"m2","level":4,"metadata":{"role":"worker"},"quadlet":true,"ttl":15,"version":"2.2.0"}' AS BLOB), 8, 6357586895494986252, 1, NULL);
INSERT INTO change VALUES (10485760, CAST('/fleet/unit/exclusive.service' AS BLOB), CAST('{"at":1704110408,"byClaim":"root@m1","change":"created","desired":"launched","file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","generation":10,"global":false}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485761, CAST('/fleet/versions/exclusive.service' AS BLOB), CAST('{"versions":[{"at":1704110408,"by":"root@m1","file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0"}]}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485762, CAST('/fleet/unit/global.service' AS BLOB), CAST('{"at":1704110408,"byClaim":"root@m1","change":"created","desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":10,"global":true}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485763, CAST('/fleet/versions/global.service' AS BLOB), CAST('{"versions":[{"at":1704110408,"by":"root@m1","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6"}]}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485768, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"at":1704110408,"byClaim":"root@m1","change":"created","desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":10,"global":false}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485769, CAST('/fleet/versions/worker.service' AS BLOB), CAST('{"versions":[{"at":1704110408,"by":"root@m1","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1"}]}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485770, CAST('/fleet/file/e157e2e201b61fc86446c907deb9c5cc462cdaf0' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity
TimeoutStopSec=1

[X-Fleet]
Exclusive=true
MachineMetadata=role=main
' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485771, CAST('/fleet/file/d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
Global=true
' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485773, CAST('/fleet/file/40542e3495e4e5a76faf6302dabb43a3be6978b5' AS BLOB), CAST('[Unit]
Description=It''s ünïcode

[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485774, CAST('/fleet/file/7276d6104dd1bbd1792ce9f6fda685ef7e600ee1' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=worker
' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (11534336, CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/exclusive.service' AS BLOB), CAST('{"desired":"launched","exclusive":4,"file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534337, CAST('/fleet/placement/exclusive.service' AS BLOB), CAST('{"generation":10,"hostname":"m1","machine":"40f79b232e7949b198875310f91de0cd","reason":"fewest units of the machines that fit"}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534338, CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/global.service' AS BLOB), CAST('{"desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534339, CAST('/fleet/schedule/c498d91bb8264b9583e65c494a2ee09f/global.service' AS BLOB), CAST('{"desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534344, CAST('/fleet/schedule/c498d91bb8264b9583e65c494a2ee09f/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534345, CAST('/fleet/placement/worker.service' AS BLOB), CAST('{"generation":10,"hostname":"m2","machine":"c498d91bb8264b9583e65c494a2ee09f","reason":"fewest units of the machines that fit"}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (12582912, CAST('/fleet/hold/exclusive.service' AS BLOB), CAST('{"machine":"40f79b232e7949b198875310f91de0cd","name":"m1","stop":4}' AS BLOB), 12, 0, 1, NULL);
INSERT INTO change VALUES (12582913, CAST('/fleet/held/40f79b232e7949b198875310f91de0cd/exclusive.service' AS BLOB), CAST('{"machine":"40f79b232e7949b198875310f91de0cd","name":"m1","stop":4}' AS BLOB), 12, 0, 1, NULL);
INSERT INTO change VALUES (14680064, CAST('/fleet/state/c498d91bb8264b9583e65c494a2ee09f/global.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","load":"loaded","since":1799514722,"state":"launched","sub":"running"}' AS BLOB), 14, 6357586895494986252, 1, NULL);
INSERT INTO change VALUES (16777216, CAST('/fleet/state/c498d91bb8264b9583e65c494a2ee09f/worker.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","since":1799514722,"state":"launched","sub":"running"}' AS BLOB), 16, 6357586895494986252, 1, NULL);
INSERT INTO change VALUES (17825792, CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/global.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","load":"loaded","since":1799514722,"state":"launched","sub":"running"}' AS BLOB), 17, 63734114629040805, 1, NULL);
INSERT INTO change VALUES (19922944, CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/exclusive.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","load":"loaded","since":1799514722,"state":"launched","sub":"running"}' AS BLOB), 19, 63734114629040805, 1, NULL);
INSERT INTO change VALUES (20971520, CAST('/fleet/unit/loaded.service' AS BLOB), CAST('{"at":1704110408,"byClaim":"root@m1","change":"created","desired":"loaded","file":"d593d15223d1b5bdd887a158a8b892ac12823cce","generation":20,"global":false}' AS BLOB), 20, 0, 1, NULL);
INSERT INTO change VALUES (20971521, CAST('/fleet/versions/loaded.service' AS BLOB), CAST('{"versions":[{"at":1704110408,"by":"root@m1","file":"d593d15223d1b5bdd887a158a8b892ac12823cce"}]}' AS BLOB), 20, 0, 1, NULL);
INSERT INTO change VALUES (20971522, CAST('/fleet/file/d593d15223d1b5bdd887a158a8b892ac12823cce' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 20, 0, 1, NULL);
INSERT INTO change VALUES (22020096, CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/loaded.service' AS BLOB), CAST('{"desired":"loaded","file":"d593d15223d1b5bdd887a158a8b892ac12823cce","generation":20}' AS BLOB), 21, 0, 1, NULL);
INSERT INTO change VALUES (22020097, CAST('/fleet/placement/loaded.service' AS BLOB), CAST('{"generation":20,"hostname":"m1","machine":"40f79b232e7949b198875310f91de0cd","reason":"fewest units of the machines that fit"}' AS BLOB), 21, 0, 1, NULL);
INSERT INTO change VALUES (23068672, CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/loaded.service' AS BLOB), CAST('{"active":"inactive","generation":20,"hash":"d593d15223d1b5bdd887a158a8b892ac12823cce","load":"loaded","since":1704110408,"state":"loaded","sub":"dead"}' AS BLOB), 22, 63734114629040805, 1, NULL);
INSERT INTO change VALUES (24117248, CAST('/fleet/unit/stored@.service' AS BLOB), CAST('{"at":1704110408,"byClaim":"root@m1","change":"created","desired":"inactive","file":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52","generation":23,"global":false}' AS BLOB), 23, 0, 1, NULL);
INSERT INTO change VALUES (24117249, CAST('/fleet/versions/stored@.service' AS BLOB), CAST('{"versions":[{"at":1704110408,"by":"root@m1","file":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52"}]}' AS BLOB), 23, 0, 1, NULL);
INSERT INTO change VALUES (24117250, CAST('/fleet/file/8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity
' AS BLOB), 10, 0, 2, 10485772);
INSERT INTO change VALUES (25165824, CAST('/fleet/unit/unplaced.service' AS BLOB), CAST('{"at":1704110408,"byClaim":"root@m1","change":"created","desired":"launched","file":"a3e46654e5ab78c5d461a821c65f5611b0d7e01b","generation":24,"global":false}' AS BLOB), 24, 0, 1, NULL);
INSERT INTO change VALUES (25165825, CAST('/fleet/versions/unplaced.service' AS BLOB), CAST('{"versions":[{"at":1704110408,"by":"root@m1","file":"a3e46654e5ab78c5d461a821c65f5611b0d7e01b"}]}' AS BLOB), 24, 0, 1, NULL);
INSERT INTO change VALUES (25165826, CAST('/fleet/file/a3e46654e5ab78c5d461a821c65f5611b0d7e01b' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=none
' AS BLOB), 24, 0, 1, NULL);
INSERT INTO change VALUES (26214400, CAST('/fleet/placement/unplaced.service' AS BLOB), CAST('{"generation":24,"why":"no machine has role=none (2 machines)"}' AS BLOB), 25, 0, 1, NULL);
INSERT INTO change VALUES (28311552, CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/plain.service' AS BLOB), CAST('{"desired":"launched","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5","generation":11,"healthyMs":2000,"restart":11}' AS BLOB), 11, 0, 2, 11534342);
INSERT INTO change VALUES (28311553, CAST('/fleet/placement/plain.service' AS BLOB), CAST('{"generation":11,"hostname":"m1","machine":"40f79b232e7949b198875310f91de0cd"}' AS BLOB), 11, 0, 2, 11534343);
INSERT INTO change VALUES (30408704, CAST('/fleet/history/batch/000000001' AS BLOB), CAST('{"atMs":1704110403990,"event":"leader","hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","revision":3}
{"atMs":1704110407081,"change":"joined","event":"member","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","primaryIP":"10.77.1.12","revision":8}
{"atMs":1704110408111,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","name":"exclusive.service","revision":10}
{"atMs":1704110408111,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","name":"global.service","revision":10}
{"atMs":1704110408111,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52","name":"gone.service","revision":10}
{"atMs":1704110408111,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","name":"plain.service","revision":10}
{"atMs":1704110408111,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","revision":10}
{"atMs":1704110408119,"event":"placed","hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"exclusive.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110408119,"event":"placed","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"gone.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110408119,"event":"placed","hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"plain.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110408119,"event":"placed","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"worker.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110408386,"desiredState":"launched","event":"state","generation":10,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"global.service","revision":14,"since":1799514722,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110408394,"desiredState":"launched","event":"state","generation":10,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"gone.service","revision":15,"since":1799514722,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110408401,"desiredState":"launched","event":"state","generation":10,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"worker.service","revision":16,"since":1799514722,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110408405,"desiredState":"launched","event":"state","generation":10,"hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"global.service","revision":17,"since":1799514722,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110408415,"desiredState":"launched","event":"state","generation":10,"hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"plain.service","revision":18,"since":1799514722,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110408460,"desiredState":"launched","event":"state","generation":10,"hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"exclusive.service","revision":19,"since":1799514722,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110408603,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":20,"hash":"d593d15223d1b5bdd887a158a8b892ac12823cce","name":"loaded.service","revision":20}
{"atMs":1704110408607,"event":"placed","hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"loaded.service","reason":"fewest units of the machines that fit","revision":21}
{"atMs":1704110408637,"desiredState":"loaded","event":"state","generation":20,"hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"loaded.service","revision":22,"since":1704110408,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110408747,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":23,"hash":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52","name":"stored@.service","revision":23}
{"atMs":1704110408875,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":24,"hash":"a3e46654e5ab78c5d461a821c65f5611b0d7e01b","name":"unplaced.service","revision":24}
{"atMs":1704110408879,"event":"unplaced","name":"unplaced.service","revision":25,"why":"no machine has role=none (2 machines)"}
{"atMs":1704110409055,"by":"root@m1","desiredState":"launched","event":"requested","generation":11,"hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","name":"plain.service","restart":true,"revision":26}
{"atMs":1704110409147,"desiredState":"launched","event":"state","generation":11,"hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"plain.service","revision":28,"since":1799514723,"systemdActiveState":"active","systemdSubState":"running"}
' AS BLOB), 5, 0, 4, 13631488);
INSERT INTO change VALUES (30408705, CAST('/fleet/history/index/000000001' AS BLOB), CAST('{"bytes":5280,"firstMs":1704110403990,"lastMs":1704110409147,"names":"000988030007024000100881051800014100000108e0000c0000000b00205088"}' AS BLOB), 5, 0, 4, 13631489);
INSERT INTO change VALUES (31457280, CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/plain.service' AS BLOB), CAST('{"active":"active","generation":11,"hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","load":"loaded","since":1799514723,"state":"launched","sub":"running"}' AS BLOB), 18, 63734114629040805, 3, 29360128);
INSERT INTO change VALUES (32505856, CAST('/fleet/unit/plain.service' AS BLOB), CAST('{"at":1704110409,"byClaim":"root@m1","desired":"launched","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5","generation":11,"global":false,"judged":true,"restart":11}' AS BLOB), 10, 0, 3, 27262976);
INSERT INTO change VALUES (32505857, CAST('/fleet/versions/plain.service' AS BLOB), CAST('{"judged":"40542e3495e4e5a76faf6302dabb43a3be6978b5","versions":[{"at":1704110408,"by":"root@m1","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5"}]}' AS BLOB), 10, 0, 2, 10485767);
INSERT INTO change VALUES (33554432, CAST('/fleet/removed/9f05' AS BLOB), CAST('{"at":1704110411,"by":"root@m1"}' AS BLOB), 32, 0, 1, NULL);
INSERT INTO change VALUES (36700160, CAST('/fleet/metadata/c498d91bb8264b9583e65c494a2ee09f' AS BLOB), CAST('{"rack":"7"}' AS BLOB), 35, 0, 1, NULL);
INSERT INTO change VALUES (38797313, CAST('/fleet/secret/word/187740304412' AS BLOB), CAST('{"at":1704110411,"by":"root@m1","data":"5ab613fbb1e007ea041ad48301acec899272b4e568801f9a3e14207918e637b771677d3e54a1e0df4739f06a9b644aa8bb87f8e53e07b84b2a7f5961fe4ea1b36756472a84d38fb88c021bec4e17aab8d274e766f56fbc91f7c4f9826f7fb9c7d7fc8371a768e9fc460ca7a2e82b19b0a298f7331c17034afe80dc888e172cf218b0519b28d48c00f6fd2d79d2c5888904b6f3fd3a47b6efd3f703733d4febd02c2028179b41719e73b595a009dfb51afd5afb127fb533199106eb5db94ecf689d8194f8cbe8422646a0b3d718f50f158bf98347dbd9f97c197912f8982513e0ba121bb2a79540261dc651338c69342d3df53ca54f6aab8f4cef64045a8903717329a19627d36dd83f75fc5cbe1fe4ced5cf74766972388f78ae31be","key":"006592a9427fdd9f"}' AS BLOB), 37, 0, 1, NULL);
INSERT INTO change VALUES (40894464, CAST('/fleet/kept/2c8abb692dc69b44bffc2b2d921ddb682fe1f149' AS BLOB), CAST('{"deployable":["TAG"],"flags":["--healthy-for=0"],"source":"shop","units":[{"desiredState":"launched","name":"migrate.service","options":[{"name":"ExecStart","section":"Service","value":"/bin/touch /run/migrated"},{"name":"Type","section":"Service","value":"oneshot"},{"name":"MachineMetadata","section":"X-Fleet","value":"role=main"}],"replaces":"none","set":"shop"},{"desiredState":"loaded","name":"tick.service","options":[{"name":"ExecStart","section":"Service","value":"/bin/true"},{"name":"Type","section":"Service","value":"oneshot"},{"name":"MachineMetadata","section":"X-Fleet","value":"role=main"}],"replaces":"none","set":"shop"},{"desiredState":"launched","name":"tick.timer","options":[{"name":"OnCalendar","section":"Timer","value":"2099-01-01"},{"name":"Persistent","section":"Timer","value":"true"},{"name":"MachineOf","section":"X-Fleet","value":"tick.service"}],"replaces":"none","set":"shop"},{"desiredState":"inactive","name":"web@.service","options":[{"name":"ExecStart","section":"Service","value":"/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''"},{"name":"Environment","section":"Service","value":"TAG=1"},{"name":"File","section":"X-Fleet","value":"web.conf 271ac93c44ac198d92e706c6d6f1d84aefcfa337"},{"name":"Memory","section":"X-Fleet","value":"16M"},{"name":"MachineMetadata","section":"X-Fleet","value":"role=worker"},{"name":"Secret","section":"X-Fleet","value":"word"},{"name":"Port","section":"X-Fleet","value":"http:810%i"},{"name":"HealthCheck","section":"X-Fleet","value":"http /"},{"name":"WaitFor","section":"X-Fleet","value":"migrate.service"},{"name":"Domain","section":"X-Fleet","value":"shop.test"},{"name":"SecretVersion","section":"X-Fleet","value":"word 187740304412"}],"replaces":"none","set":"shop"},{"desiredState":"launched","name":"web@1.service","replaces":"none","set":"shop"},{"desiredState":"launched","name":"web@2.service","replaces":"none","set":"shop"}],"uses":["web@.service Environment=TAG={{TAG}}"],"variables":["TAG=1"]}' AS BLOB), 39, 0, 1, NULL);
INSERT INTO change VALUES (44040192, CAST('/fleet/kept/0774cacea01a2672233aa23b034578b1a002afcb' AS BLOB), CAST('[Service]
ExecStart=/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''
Environment=TAG=1

[X-Fleet]
File=web.conf 271ac93c44ac198d92e706c6d6f1d84aefcfa337
Memory=16M
MachineMetadata=role=worker
Secret=word
Port=http:810%i
HealthCheck=http /
WaitFor=migrate.service
Domain=shop.test
' AS BLOB), 41, 0, 2, 42991619);
INSERT INTO change VALUES (45088769, CAST('/fleet/release/shop/1' AS BLOB), CAST('{"contents":[{"desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","units":["migrate.service"]},{"desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","units":["tick.service"]},{"desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","units":["tick.timer"]},{"desired":"inactive","file":"0774cacea01a2672233aa23b034578b1a002afcb","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"],"units":["web@.service"]},{"desired":"launched","file":"0774cacea01a2672233aa23b034578b1a002afcb","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"],"units":["web@1.service","web@2.service"]}]}' AS BLOB), 43, 0, 1, NULL);
INSERT INTO change VALUES (48234496, CAST('/fleet/kept/271ac93c44ac198d92e706c6d6f1d84aefcfa337' AS BLOB), CAST('first
' AS BLOB), 38, 0, 2, 39845888);
INSERT INTO change VALUES (49283074, CAST('/fleet/unit/migrate.service' AS BLOB), CAST('{"at":1704110412,"byClaim":"root@m1","change":"created","desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","generation":47,"global":false,"update":1}' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (49283075, CAST('/fleet/versions/migrate.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110412,"by":"root@m1","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b"}]}' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (49283076, CAST('/fleet/unit/tick.service' AS BLOB), CAST('{"at":1704110412,"byClaim":"root@m1","change":"created","desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","generation":47,"global":false,"update":1}' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (49283077, CAST('/fleet/versions/tick.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110412,"by":"root@m1","file":"681bfedd89901a47deb7f02909b6071bdd0c2854"}]}' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (49283078, CAST('/fleet/unit/tick.timer' AS BLOB), CAST('{"at":1704110412,"byClaim":"root@m1","change":"created","desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","generation":47,"global":false,"update":1}' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (49283079, CAST('/fleet/versions/tick.timer' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110412,"by":"root@m1","file":"05770b09405f72e769fe5ad97d8abff9c19bef76"}]}' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (49283086, CAST('/fleet/file/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), CAST('[Service]
ExecStart=/bin/touch /run/migrated
Type=oneshot

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (49283087, CAST('/fleet/file/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), CAST('[Service]
ExecStart=/bin/true
Type=oneshot

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (49283088, CAST('/fleet/file/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), CAST('[Timer]
OnCalendar=2099-01-01
Persistent=true

[X-Fleet]
MachineOf=tick.service
' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (49283089, CAST('/fleet/file/c91974c1975552b3eca304288b3ddb5280e01c8b' AS BLOB), CAST('[Service]
ExecStart=/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''
Environment=TAG=1

[X-Fleet]
File=web.conf 271ac93c44ac198d92e706c6d6f1d84aefcfa337
Memory=16M
MachineMetadata=role=worker
Secret=word
Port=http:810%i
HealthCheck=http /
WaitFor=migrate.service
Domain=shop.test
SecretVersion=word 187740304412
' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (50331648, CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/migrate.service' AS BLOB), CAST('{"desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","generation":47}' AS BLOB), 48, 0, 1, NULL);
INSERT INTO change VALUES (50331649, CAST('/fleet/placement/migrate.service' AS BLOB), CAST('{"generation":47,"hostname":"m1","machine":"40f79b232e7949b198875310f91de0cd","reason":"fewest units of the machines that fit"}' AS BLOB), 48, 0, 1, NULL);
INSERT INTO change VALUES (50331650, CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/tick.service' AS BLOB), CAST('{"desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","generation":47}' AS BLOB), 48, 0, 1, NULL);
INSERT INTO change VALUES (50331651, CAST('/fleet/placement/tick.service' AS BLOB), CAST('{"generation":47,"hostname":"m1","machine":"40f79b232e7949b198875310f91de0cd","reason":"it fits there together with the units that must run beside it"}' AS BLOB), 48, 0, 1, NULL);
INSERT INTO change VALUES (50331656, CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/tick.timer' AS BLOB), CAST('{"desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","generation":47}' AS BLOB), 48, 0, 1, NULL);
INSERT INTO change VALUES (50331657, CAST('/fleet/placement/tick.timer' AS BLOB), CAST('{"generation":47,"hostname":"m1","machine":"40f79b232e7949b198875310f91de0cd","reason":"it follows tick.service"}' AS BLOB), 48, 0, 1, NULL);
INSERT INTO change VALUES (53477376, CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/tick.service' AS BLOB), CAST('{"active":"inactive","generation":47,"hash":"681bfedd89901a47deb7f02909b6071bdd0c2854","load":"loaded","since":1704110412,"state":"loaded","sub":"dead"}' AS BLOB), 51, 63734114629040805, 1, NULL);
INSERT INTO change VALUES (54525952, CAST('/fleet/job/tick.timer' AS BLOB), CAST('{"bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","generation":0,"last":1704110412283785,"machine":"40f79b232e7949b198875310f91de0cd","name":"m1","unfired":true}' AS BLOB), 52, 0, 1, NULL);
INSERT INTO change VALUES (57671680, CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/tick.timer' AS BLOB), CAST('{"active":"active","before":"tick.service","generation":47,"hash":"05770b09405f72e769fe5ad97d8abff9c19bef76","load":"loaded","nextRun":4070908800,"since":1799514726,"state":"launched","sub":"waiting"}' AS BLOB), 54, 63734114629040805, 2, 56623104);
INSERT INTO change VALUES (58720256, CAST('/fleet/job/migrate.service' AS BLOB), CAST('{"bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","ended":true,"generation":47,"machine":"40f79b232e7949b198875310f91de0cd","name":"m1"}' AS BLOB), 53, 0, 2, 55574528);
INSERT INTO change VALUES (59768832, CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/migrate.service' AS BLOB), CAST('{"active":"inactive","generation":47,"hash":"235ef1048c751dd77a64fd6d5782ce6b0801609b","load":"loaded","result":"success","ended":1799514726,"runMs":30,"since":1799514726,"state":"launched","sub":"dead"}' AS BLOB), 57, 63734114629040805, 1, NULL);
INSERT INTO change VALUES (62914560, CAST('/fleet/history/batch/000000002' AS BLOB), CAST('{"atMs":1704110411139,"desiredState":"launched","event":"state","generation":11,"hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"plain.service","revision":30,"since":1799514723,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110411155,"event":"verdict","hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","name":"plain.service","revision":31}
{"atMs":1704110411252,"by":"root@m1","event":"destroyed","name":"gone.service","revision":32}
{"atMs":1704110411253,"event":"unplaced","from":"c498d91bb8264b9583e65c494a2ee09f","fromHostname":"m2","name":"gone.service","revision":33}
{"atMs":1704110411286,"event":"removed","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"gone.service","revision":34}
{"atMs":1704110412219,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":47,"hash":"235ef1048c751dd77a64fd6d5782ce6b0801609b","name":"migrate.service","revision":47}
{"atMs":1704110412219,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":47,"hash":"681bfedd89901a47deb7f02909b6071bdd0c2854","name":"tick.service","revision":47}
{"atMs":1704110412219,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":47,"hash":"05770b09405f72e769fe5ad97d8abff9c19bef76","name":"tick.timer","revision":47}
{"atMs":1704110412219,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":47,"hash":"c91974c1975552b3eca304288b3ddb5280e01c8b","name":"web@.service","revision":47}
{"atMs":1704110412219,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":47,"hash":"c91974c1975552b3eca304288b3ddb5280e01c8b","name":"web@1.service","revision":47}
{"atMs":1704110412219,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":47,"hash":"c91974c1975552b3eca304288b3ddb5280e01c8b","name":"web@2.service","revision":47}
{"atMs":1704110412220,"event":"placed","hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"migrate.service","reason":"fewest units of the machines that fit","revision":48}
{"atMs":1704110412220,"event":"placed","hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"tick.service","reason":"it fits there together with the units that must run beside it","revision":48}
{"atMs":1704110412220,"event":"placed","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","reason":"fewest instances of the machines that fit","revision":48}
{"atMs":1704110412220,"event":"placed","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","reason":"fewest instances of the machines that fit","revision":48}
{"atMs":1704110412220,"event":"placed","hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"tick.timer","reason":"it follows tick.service","revision":48}
{"atMs":1704110412284,"desiredState":"loaded","event":"state","generation":47,"hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"tick.service","revision":51,"since":1704110412,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110412321,"desiredState":"launched","event":"state","generation":47,"hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"tick.timer","revision":54,"nextRun":4070908800,"since":1799514726,"systemdActiveState":"active","systemdSubState":"waiting"}
{"atMs":1704110412351,"desiredState":"launched","event":"state","generation":47,"hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"tick.timer","revision":55,"nextRun":4070908800,"since":1799514726,"systemdActiveState":"active","systemdSubState":"waiting"}
{"atMs":1704110412358,"event":"finished","generation":47,"hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"migrate.service","revision":56}
{"atMs":1704110412358,"desiredState":"launched","event":"state","generation":47,"hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"migrate.service","revision":57,"result":"success","ended":1799514726,"runMs":30,"since":1799514726,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110412381,"by":"root@m1","desiredState":"launched","event":"requested","generation":48,"hash":"c91974c1975552b3eca304288b3ddb5280e01c8b","name":"web@1.service","revision":58}
{"atMs":1704110412381,"by":"root@m1","desiredState":"launched","event":"requested","generation":48,"hash":"c91974c1975552b3eca304288b3ddb5280e01c8b","name":"web@2.service","revision":58}
' AS BLOB), 36, 0, 2, 37748736);
INSERT INTO change VALUES (62914561, CAST('/fleet/history/index/000000002' AS BLOB), CAST('{"bytes":4596,"firstMs":1704110411139,"lastMs":1704110412381,"names":"2009800300050840800000000c180170110000000040001c11002089580200c8"}' AS BLOB), 36, 0, 2, 37748737);
INSERT INTO change VALUES (76546048, CAST('/fleet/kept/ce803e67232745968db7d0859c7e6c25cd1bea3d' AS BLOB), CAST('{"flags":["--healthy-for=0"],"secret":"word"}' AS BLOB), 73, 0, 1, NULL);
INSERT INTO change VALUES (77594624, CAST('/fleet/update/1' AS BLOB), CAST('{"at":1704110414,"by":"root@m1","command":"fleetctl apply shop","created":true,"description":"2c8abb692dc69b44bffc2b2d921ddb682fe1f149","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"],"kind":"apply","nonce":1539228672,"number":1,"outdated":true,"placed":["migrate.service","tick.service","tick.timer","web@1.service","web@2.service"],"release":1,"request":"9354655b0023c833dffb075a8e126aae391ff94e","services":["migrate.service","tick.service","tick.timer","web@.service"],"set":"shop","state":"complete","term":2}' AS BLOB), 40, 0, 5, 75497472);
INSERT INTO change VALUES (78643200, CAST('/fleet/current/word' AS BLOB), CAST('{"former":187740304412,"version":411605526664}' AS BLOB), 37, 0, 2, 38797312);
INSERT INTO change VALUES (78643201, CAST('/fleet/kept/9bc33c94b09533fab2c353faa7643d9bebdc72ba' AS BLOB), CAST('Some secrets have former versions.
' AS BLOB), 75, 0, 1, NULL);
INSERT INTO change VALUES (78643202, CAST('/fleet/secret/word/411605526664' AS BLOB), CAST('{"at":1704110414,"by":"root@m1","data":"628e07b506f969f82edcf6d6211ef695b66e456d49079f33eea270aff8de759ab5df6184aa27416de3f7a592392d8838d2f7d2047377f29d75511d2594554d3ec66bfa2e4ec0d2b70ba1c8b2df62e1e569af020dd547c4be575bb0cf697b908bd092b856e1bd5eb362eb0b824ffd8b11aae6447bd73ff14bb6c105a5a35cba88ff5e253fab4b953ddf2d036784f7abb5b9b6d575bf21f3fac6ed51fea66226ef091215e840f79b8a88fb85fca4a910b1a7f394cbcaf16f2e92d5cd92b7334f1c4d0f07c6262a07f056fe414465d572c0bdd8e187d9effdd8574560b93705a35adeeeea5f0909eb598da852f095ad60a2a39510b62e109605d65dca377937190bee0bfb890c81e6ab17c72d6449b809e0f06430bc1d2174e161c4c7e2","key":"006592a9427fdd9f"}' AS BLOB), 75, 0, 1, NULL);
INSERT INTO change VALUES (99614722, CAST('/fleet/file/3db455ff73f16c06c735e6ad9bfe3857d187a469' AS BLOB), CAST('[Service]
ExecStart=/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''
Environment=TAG=1

[X-Fleet]
File=web.conf 271ac93c44ac198d92e706c6d6f1d84aefcfa337
Memory=16M
MachineMetadata=role=worker
Secret=word
Port=http:810%i
HealthCheck=http /
WaitFor=migrate.service
Domain=shop.test
SecretVersion=word 411605526664
' AS BLOB), 76, 0, 3, 90177539);
INSERT INTO change VALUES (99614723, CAST('/fleet/kept/c91974c1975552b3eca304288b3ddb5280e01c8b' AS BLOB), CAST('[Service]
ExecStart=/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''
Environment=TAG=1

[X-Fleet]
File=web.conf 271ac93c44ac198d92e706c6d6f1d84aefcfa337
Memory=16M
MachineMetadata=role=worker
Secret=word
Port=http:810%i
HealthCheck=http /
WaitFor=migrate.service
Domain=shop.test
SecretVersion=word 187740304412
' AS BLOB), 76, 0, 3, 90177540);
INSERT INTO change VALUES (101711872, CAST('/fleet/update/2' AS BLOB), CAST('{"at":1704110423,"by":"root@m1","command":"fleetctl secret set word","description":"ce803e67232745968db7d0859c7e6c25cd1bea3d","kind":"secret","nonce":869380258,"number":2,"outdated":true,"request":"1832a5b3d2fe83929a9bc603d73ce469c813ce77","secretBefore":187740304412,"services":["web@.service"],"state":"complete","term":2}' AS BLOB), 74, 0, 5, 100663296);
INSERT INTO change VALUES (104857600, CAST('/fleet/kept/495a53edd82061f3e21f934a77944d3ab28666f3' AS BLOB), CAST('[Service]
ExecStart=/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''
Environment=TAG=2

[X-Fleet]
File=web.conf 271ac93c44ac198d92e706c6d6f1d84aefcfa337
Memory=16M
MachineMetadata=role=worker
Secret=word
Port=http:810%i
HealthCheck=http /
WaitFor=migrate.service
Domain=shop.test
' AS BLOB), 99, 0, 2, 103809027);
INSERT INTO change VALUES (105906177, CAST('/fleet/release/shop/2' AS BLOB), CAST('{"contents":[{"desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","units":["migrate.service"]},{"desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","units":["tick.service"]},{"desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","units":["tick.timer"]},{"desired":"inactive","file":"495a53edd82061f3e21f934a77944d3ab28666f3","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"],"units":["web@.service"]},{"desired":"launched","file":"495a53edd82061f3e21f934a77944d3ab28666f3","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"],"units":["web@1.service","web@2.service"]}]}' AS BLOB), 101, 0, 1, NULL);
INSERT INTO change VALUES (112197632, CAST('/fleet/history/batch/000000003' AS BLOB), CAST('{"atMs":1704110412823,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","revision":61,"since":1704110412,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110412858,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":62,"since":1704110412,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110413766,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":64,"since":1799514727,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110413774,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","revision":65,"since":1799514727,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110414024,"desiredState":"launched","event":"state","generation":48,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":66,"since":1799514727,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110414056,"desiredState":"launched","event":"state","generation":48,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","revision":68,"since":1799514728,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110414387,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":49,"hash":"3db455ff73f16c06c735e6ad9bfe3857d187a469","name":"web@1.service","revision":76}
{"atMs":1704110414495,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","revision":79,"since":1799514728,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110418010,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","revision":82,"since":1799514731,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110418708,"desiredState":"launched","event":"state","generation":49,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","revision":84,"since":1799514732,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110418735,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":49,"hash":"3db455ff73f16c06c735e6ad9bfe3857d187a469","name":"web@2.service","revision":86}
{"atMs":1704110418792,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":88,"since":1799514727,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110422303,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":91,"since":1799514736,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110422848,"desiredState":"launched","event":"state","generation":49,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":93,"since":1799514736,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110422880,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":48,"hash":"3db455ff73f16c06c735e6ad9bfe3857d187a469","name":"web@.service","revision":95}
{"atMs":1704110423273,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":50,"hash":"b2ed98d125d8433fa46372f6aec9dcac788b8153","name":"web@1.service","revision":104}
{"atMs":1704110423323,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","revision":106,"since":1799514732,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
' AS BLOB), 63, 0, 7, 96468992);
INSERT INTO change VALUES (112197633, CAST('/fleet/history/index/000000003' AS BLOB), CAST('{"bytes":4286,"firstMs":1704110412823,"lastMs":1704110423323,"names":"30018003000408508100000048000160"}' AS BLOB), 63, 0, 7, 96468993);
INSERT INTO change VALUES (139460610, CAST('/fleet/file/b2ed98d125d8433fa46372f6aec9dcac788b8153' AS BLOB), CAST('[Service]
ExecStart=/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''
Environment=TAG=2

[X-Fleet]
File=web.conf 271ac93c44ac198d92e706c6d6f1d84aefcfa337
Memory=16M
MachineMetadata=role=worker
Secret=word
Port=http:810%i
HealthCheck=http /
WaitFor=migrate.service
Domain=shop.test
SecretVersion=word 411605526664
' AS BLOB), 104, 0, 3, 124780547);
INSERT INTO change VALUES (139460611, CAST('/fleet/kept/3db455ff73f16c06c735e6ad9bfe3857d187a469' AS BLOB), CAST('[Service]
ExecStart=/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''
Environment=TAG=1

[X-Fleet]
File=web.conf 271ac93c44ac198d92e706c6d6f1d84aefcfa337
Memory=16M
MachineMetadata=role=worker
Secret=word
Port=http:810%i
HealthCheck=http /
WaitFor=migrate.service
Domain=shop.test
SecretVersion=word 411605526664
' AS BLOB), 104, 0, 3, 124780548);
INSERT INTO change VALUES (147849216, CAST('/fleet/kept/70cfbf1f1c69c0106b1f04b67c262b0d16f96265' AS BLOB), CAST('{"deployable":["TAG"],"flags":["--healthy-for=0"],"source":"shop","units":[{"desiredState":"launched","generation":47,"name":"migrate.service","options":[{"name":"ExecStart","section":"Service","value":"/bin/touch /run/migrated"},{"name":"Type","section":"Service","value":"oneshot"},{"name":"MachineMetadata","section":"X-Fleet","value":"role=main"}],"replaces":"235ef1048c751dd77a64fd6d5782ce6b0801609b","set":"shop"},{"desiredState":"loaded","generation":47,"name":"tick.service","options":[{"name":"ExecStart","section":"Service","value":"/bin/true"},{"name":"Type","section":"Service","value":"oneshot"},{"name":"MachineMetadata","section":"X-Fleet","value":"role=main"}],"replaces":"681bfedd89901a47deb7f02909b6071bdd0c2854","set":"shop"},{"desiredState":"launched","generation":47,"name":"tick.timer","options":[{"name":"OnCalendar","section":"Timer","value":"2099-01-01"},{"name":"Persistent","section":"Timer","value":"true"},{"name":"MachineOf","section":"X-Fleet","value":"tick.service"}],"replaces":"05770b09405f72e769fe5ad97d8abff9c19bef76","set":"shop"},{"desiredState":"inactive","generation":49,"name":"web@.service","options":[{"name":"ExecStart","section":"Service","value":"/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''"},{"name":"Environment","section":"Service","value":"TAG=2"},{"name":"File","section":"X-Fleet","value":"web.conf 7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"},{"name":"Memory","section":"X-Fleet","value":"16M"},{"name":"MachineMetadata","section":"X-Fleet","value":"role=worker"},{"name":"Secret","section":"X-Fleet","value":"word"},{"name":"Port","section":"X-Fleet","value":"http:810%i"},{"name":"HealthCheck","section":"X-Fleet","value":"http /"},{"name":"WaitFor","section":"X-Fleet","value":"migrate.service"},{"name":"Domain","section":"X-Fleet","value":"shop.test"},{"name":"SecretVersion","section":"X-Fleet","value":"word 411605526664"}],"replaces":"b2ed98d125d8433fa46372f6aec9dcac788b8153","set":"shop"},{"desiredState":"launched","generation":50,"name":"web@1.service","replaces":"b2ed98d125d8433fa46372f6aec9dcac788b8153","set":"shop"},{"desiredState":"launched","generation":50,"name":"web@2.service","replaces":"b2ed98d125d8433fa46372f6aec9dcac788b8153","set":"shop"}],"uses":["web@.service Environment=TAG={{TAG}}"],"variables":["TAG=2"]}' AS BLOB), 141, 0, 1, NULL);
INSERT INTO change VALUES (148897792, CAST('/fleet/update/3' AS BLOB), CAST('{"at":1704110436,"by":"root@m1","command":"fleetctl deploy --set=shop TAG=2","kind":"deploy","lines":9,"log":["Variables: TAG=2","~ web@1.service, web@2.service  changed, restarted one after the other","      [Service] Environment=TAG=...","Unit web@1.service on m2 waits for its clients to turn to other endpoints before it stops","Unit web@1.service launched on c498d91b.../10.77.1.12","Unit web@2.service on m2 waits for its clients to turn to other endpoints before it stops","Unit web@2.service launched on c498d91b.../10.77.1.12","Unit web@.service stored","3 of 3 units are as the deployment says."],"nonce":1047032425,"number":3,"outdated":true,"release":2,"request":"6aff0c6474a435833b86db558d353c4d8463ab62","services":["web@.service"],"set":"shop","state":"complete","term":3,"tries":1,"variables":["TAG=2"]}' AS BLOB), 97, 0, 9, 144703488);
INSERT INTO change VALUES (149946368, CAST('/fleet/kept/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), CAST('[Service]
ExecStart=/bin/touch /run/migrated
Type=oneshot

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 41, 0, 3, 103809024);
INSERT INTO change VALUES (149946369, CAST('/fleet/kept/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), CAST('[Service]
ExecStart=/bin/true
Type=oneshot

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 41, 0, 3, 103809025);
INSERT INTO change VALUES (149946370, CAST('/fleet/kept/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), CAST('[Timer]
OnCalendar=2099-01-01
Persistent=true

[X-Fleet]
MachineOf=tick.service
' AS BLOB), 41, 0, 3, 103809026);
INSERT INTO change VALUES (150994944, CAST('/fleet/kept/e136aea80e0e2a278f303b0e223d353c67df003c' AS BLOB), CAST('[Service]
ExecStart=/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''
Environment=TAG=2

[X-Fleet]
File=web.conf 7bee8f3b184e1e141ff76efe369c3b8bfc50e64c
Memory=16M
MachineMetadata=role=worker
Secret=word
Port=http:810%i
HealthCheck=http /
WaitFor=migrate.service
Domain=shop.test
' AS BLOB), 143, 0, 2, 149946371);
INSERT INTO change VALUES (152043521, CAST('/fleet/release/shop/3' AS BLOB), CAST('{"contents":[{"desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","units":["migrate.service"]},{"desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","units":["tick.service"]},{"desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","units":["tick.timer"]},{"desired":"inactive","file":"e136aea80e0e2a278f303b0e223d353c67df003c","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"],"units":["web@.service"]},{"desired":"launched","file":"e136aea80e0e2a278f303b0e223d353c67df003c","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"],"units":["web@1.service","web@2.service"]}]}' AS BLOB), 145, 0, 1, NULL);
INSERT INTO change VALUES (156237824, CAST('/fleet/domains/web@1.service' AS BLOB), CAST('{"domains":[{"domain":"shop.test","target":"_http._tcp.web","unit":"web@1.service"}]}' AS BLOB), 47, 0, 4, 109051904);
INSERT INTO change VALUES (156237825, CAST('/fleet/unit/web@1.service' AS BLOB), CAST('{"at":1704110436,"byClaim":"root@m1","change":"updated","desired":"launched","domains":true,"file":"97f9d5fe11c9159efd0166e416cf0327a8544abd","generation":51,"global":false,"update":4}' AS BLOB), 47, 0, 6, 140509184);
INSERT INTO change VALUES (156237826, CAST('/fleet/versions/web@1.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110436,"by":"root@m1","file":"97f9d5fe11c9159efd0166e416cf0327a8544abd","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110423,"by":"root@m1","file":"b2ed98d125d8433fa46372f6aec9dcac788b8153","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110414,"by":"root@m1","file":"3db455ff73f16c06c735e6ad9bfe3857d187a469","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110412,"by":"root@m1","file":"c91974c1975552b3eca304288b3ddb5280e01c8b","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 47, 0, 5, 140509185);
INSERT INTO change VALUES (157286400, CAST('/fleet/schedule/c498d91bb8264b9583e65c494a2ee09f/web@1.service' AS BLOB), CAST('{"desired":"launched","file":"97f9d5fe11c9159efd0166e416cf0327a8544abd","generation":51,"memory":16,"secrets":true,"waitFor":true}' AS BLOB), 48, 0, 5, 110100480);
INSERT INTO change VALUES (157286401, CAST('/fleet/placement/web@1.service' AS BLOB), CAST('{"generation":51,"hostname":"m2","machine":"c498d91bb8264b9583e65c494a2ee09f"}' AS BLOB), 48, 0, 5, 110100481);
INSERT INTO change VALUES (164626432, CAST('/fleet/state/c498d91bb8264b9583e65c494a2ee09f/web@1.service' AS BLOB), CAST('{"active":"active","endpoint":778585472327977,"generation":51,"hash":"97f9d5fe11c9159efd0166e416cf0327a8544abd","load":"loaded","since":1799514754,"state":"launched","sub":"running"}' AS BLOB), 61, 6357586895494986252, 14, 162529280);
INSERT INTO change VALUES (164626433, CAST('/fleet/endpoint/web/c498d91bb8264b9583e65c494a2ee09f/web@1.service' AS BLOB), CAST('{"address":"10.77.1.12","hostname":"m2","ports":[{"name":"http","port":8101}]}' AS BLOB), 157, 6357586895494986252, 1, NULL);
INSERT INTO change VALUES (165675008, CAST('/fleet/started/web@1.service' AS BLOB), CAST('{"files":["c91974c1975552b3eca304288b3ddb5280e01c8b","3db455ff73f16c06c735e6ad9bfe3857d187a469","b2ed98d125d8433fa46372f6aec9dcac788b8153","97f9d5fe11c9159efd0166e416cf0327a8544abd"]}' AS BLOB), 69, 0, 4, 119537664);
INSERT INTO change VALUES (167772160, CAST('/fleet/domains/web@2.service' AS BLOB), CAST('{"domains":[{"domain":"shop.test","target":"_http._tcp.web","unit":"web@2.service"}]}' AS BLOB), 47, 0, 4, 124780544);
INSERT INTO change VALUES (167772161, CAST('/fleet/unit/web@2.service' AS BLOB), CAST('{"at":1704110440,"byClaim":"root@m1","change":"updated","desired":"launched","domains":true,"file":"97f9d5fe11c9159efd0166e416cf0327a8544abd","generation":51,"global":false,"update":4}' AS BLOB), 47, 0, 6, 141557760);
INSERT INTO change VALUES (167772162, CAST('/fleet/versions/web@2.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110440,"by":"root@m1","file":"97f9d5fe11c9159efd0166e416cf0327a8544abd","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110429,"by":"root@m1","file":"b2ed98d125d8433fa46372f6aec9dcac788b8153","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110418,"by":"root@m1","file":"3db455ff73f16c06c735e6ad9bfe3857d187a469","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110412,"by":"root@m1","file":"c91974c1975552b3eca304288b3ddb5280e01c8b","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 47, 0, 5, 141557761);
INSERT INTO change VALUES (168820736, CAST('/fleet/schedule/c498d91bb8264b9583e65c494a2ee09f/web@2.service' AS BLOB), CAST('{"desired":"launched","file":"97f9d5fe11c9159efd0166e416cf0327a8544abd","generation":51,"memory":16,"secrets":true,"waitFor":true}' AS BLOB), 48, 0, 5, 125829120);
INSERT INTO change VALUES (168820737, CAST('/fleet/placement/web@2.service' AS BLOB), CAST('{"generation":51,"hostname":"m2","machine":"c498d91bb8264b9583e65c494a2ee09f"}' AS BLOB), 48, 0, 5, 125829121);
INSERT INTO change VALUES (170917888, CAST('/fleet/history/batch/000000004' AS BLOB), CAST('{"atMs":1704110426828,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","revision":110,"since":1799514740,"systemdActiveState":"activating","systemdSubState":"condition"}
{"atMs":1704110427348,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","revision":112,"since":1799514740,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110427549,"desiredState":"launched","event":"state","generation":50,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","revision":113,"since":1799514741,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110429580,"desiredState":"launched","event":"state","generation":50,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","revision":118,"since":1799514741,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110429597,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":50,"hash":"b2ed98d125d8433fa46372f6aec9dcac788b8153","name":"web@2.service","revision":119}
{"atMs":1704110429639,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":121,"since":1799514736,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110433147,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":125,"since":1799514747,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110433713,"desiredState":"launched","event":"state","generation":50,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":127,"since":1799514747,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110435747,"desiredState":"launched","event":"state","generation":50,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":132,"since":1799514747,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110435795,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":49,"hash":"b2ed98d125d8433fa46372f6aec9dcac788b8153","name":"web@.service","revision":133}
{"atMs":1704110435796,"event":"verdict","hash":"b2ed98d125d8433fa46372f6aec9dcac788b8153","name":"web@1.service","revision":134}
{"atMs":1704110435800,"event":"verdict","hash":"b2ed98d125d8433fa46372f6aec9dcac788b8153","name":"web@2.service","revision":135}
{"atMs":1704110436364,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":51,"hash":"97f9d5fe11c9159efd0166e416cf0327a8544abd","name":"web@1.service","revision":149}
{"atMs":1704110436443,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","revision":151,"since":1799514741,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110439948,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","revision":155,"since":1799514753,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110440627,"desiredState":"launched","event":"state","generation":51,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@1.service","revision":157,"since":1799514754,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110440657,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":51,"hash":"97f9d5fe11c9159efd0166e416cf0327a8544abd","name":"web@2.service","revision":160}
{"atMs":1704110440714,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":162,"since":1799514747,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
' AS BLOB), 111, 0, 9, 163577856);
INSERT INTO change VALUES (170917889, CAST('/fleet/history/index/000000004' AS BLOB), CAST('{"bytes":4333,"firstMs":1704110426828,"lastMs":1704110440714,"names":"30018003000408508100000048000160"}' AS BLOB), 111, 0, 9, 163577857);
INSERT INTO change VALUES (176160768, CAST('/fleet/state/c498d91bb8264b9583e65c494a2ee09f/web@2.service' AS BLOB), CAST('{"active":"active","endpoint":3338607661789905,"generation":51,"hash":"97f9d5fe11c9159efd0166e416cf0327a8544abd","load":"loaded","since":1799514758,"state":"launched","sub":"running"}' AS BLOB), 62, 6357586895494986252, 13, 174063616);
INSERT INTO change VALUES (176160769, CAST('/fleet/endpoint/web/c498d91bb8264b9583e65c494a2ee09f/web@2.service' AS BLOB), CAST('{"address":"10.77.1.12","hostname":"m2","ports":[{"name":"http","port":8102}]}' AS BLOB), 168, 6357586895494986252, 1, NULL);
INSERT INTO change VALUES (177209344, CAST('/fleet/started/web@2.service' AS BLOB), CAST('{"files":["c91974c1975552b3eca304288b3ddb5280e01c8b","3db455ff73f16c06c735e6ad9bfe3857d187a469","b2ed98d125d8433fa46372f6aec9dcac788b8153","97f9d5fe11c9159efd0166e416cf0327a8544abd"]}' AS BLOB), 67, 0, 4, 134217728);
INSERT INTO change VALUES (178257920, CAST('/fleet/kept/7bee8f3b184e1e141ff76efe369c3b8bfc50e64c' AS BLOB), CAST('second
' AS BLOB), 140, 0, 4, 166723584);
INSERT INTO change VALUES (179306496, CAST('/fleet/unit/web@.service' AS BLOB), CAST('{"at":1704110444,"byClaim":"root@m1","change":"updated","desired":"inactive","file":"97f9d5fe11c9159efd0166e416cf0327a8544abd","generation":50,"global":false,"update":4}' AS BLOB), 47, 0, 4, 139460608);
INSERT INTO change VALUES (179306497, CAST('/fleet/versions/web@.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110444,"by":"root@m1","file":"97f9d5fe11c9159efd0166e416cf0327a8544abd","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110435,"by":"root@m1","file":"b2ed98d125d8433fa46372f6aec9dcac788b8153","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110422,"by":"root@m1","file":"3db455ff73f16c06c735e6ad9bfe3857d187a469","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110412,"by":"root@m1","file":"c91974c1975552b3eca304288b3ddb5280e01c8b","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 47, 0, 4, 139460609);
INSERT INTO change VALUES (179306498, CAST('/fleet/file/97f9d5fe11c9159efd0166e416cf0327a8544abd' AS BLOB), CAST('[Service]
ExecStart=/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''
Environment=TAG=2

[X-Fleet]
File=web.conf 7bee8f3b184e1e141ff76efe369c3b8bfc50e64c
Memory=16M
MachineMetadata=role=worker
Secret=word
Port=http:810%i
HealthCheck=http /
WaitFor=migrate.service
Domain=shop.test
SecretVersion=word 411605526664
' AS BLOB), 149, 0, 3, 167772163);
INSERT INTO change VALUES (179306499, CAST('/fleet/kept/b2ed98d125d8433fa46372f6aec9dcac788b8153' AS BLOB), CAST('[Service]
ExecStart=/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''
Environment=TAG=2

[X-Fleet]
File=web.conf 271ac93c44ac198d92e706c6d6f1d84aefcfa337
Memory=16M
MachineMetadata=role=worker
Secret=word
Port=http:810%i
HealthCheck=http /
WaitFor=migrate.service
Domain=shop.test
SecretVersion=word 411605526664
' AS BLOB), 149, 0, 3, 167772164);
INSERT INTO change VALUES (180355072, CAST('/fleet/set/shop' AS BLOB), CAST('{"at":1704110444,"by":"root@m1","changed":[{"former":"b2ed98d125d8433fa46372f6aec9dcac788b8153","unit":"web@.service"},{"former":"b2ed98d125d8433fa46372f6aec9dcac788b8153","unit":"web@1.service"},{"former":"b2ed98d125d8433fa46372f6aec9dcac788b8153","unit":"web@2.service"}],"release":3}' AS BLOB), 45, 0, 6, 154140672);
INSERT INTO change VALUES (181403648, CAST('/fleet/releases/shop' AS BLOB), CAST('{"at":1704110444,"outcome":"complete","releases":[{"at":1704110436,"by":"root@m1","deployable":["TAG"],"number":3,"outcome":"complete","uses":["web@.service Environment=TAG={{TAG}}"],"variables":["TAG=2"]},{"at":1704110423,"by":"root@m1","deployable":["TAG"],"number":2,"outcome":"complete","uses":["web@.service Environment=TAG={{TAG}}"],"variables":["TAG=2"]},{"at":1704110412,"by":"root@m1","deployable":["TAG"],"number":1,"outcome":"complete","uses":["web@.service Environment=TAG={{TAG}}"],"variables":["TAG=1"]}],"serial":12,"to":3}' AS BLOB), 43, 0, 12, 173015040);
INSERT INTO change VALUES (182452224, CAST('/fleet/update/4' AS BLOB), CAST('{"at":1704110444,"by":"root@m1","command":"fleetctl apply shop","description":"70cfbf1f1c69c0106b1f04b67c262b0d16f96265","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"],"kind":"apply","nonce":363607204,"number":4,"release":3,"request":"7d2523b1d2596bb6a9843d3a642e3a6802368251","services":["web@.service"],"set":"shop","state":"complete","term":2}' AS BLOB), 142, 0, 5, 171966464);
INSERT INTO change VALUES (183500800, CAST('/fleet/kept/03f672974c2e48e6b2f1568a2f018c7ce8c6f823' AS BLOB), CAST('{"source":"box","units":[{"desiredState":"inactive","name":"app.container","options":[{"name":"Image","section":"Container","value":"registry.test/app:1"}],"replaces":"none","set":"box"}]}' AS BLOB), 175, 0, 1, NULL);
INSERT INTO change VALUES (185597952, CAST('/fleet/kept/4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391' AS BLOB), CAST('[Container]
Image=registry.test/app:1
' AS BLOB), 177, 0, 1, NULL);
INSERT INTO change VALUES (186646529, CAST('/fleet/release/box/1' AS BLOB), CAST('{"contents":[{"desired":"inactive","file":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","units":["app.container"]}]}' AS BLOB), 178, 0, 1, NULL);
INSERT INTO change VALUES (189792256, CAST('/fleet/unit/app.container' AS BLOB), CAST('{"at":1704110445,"byClaim":"root@m1","change":"created","desired":"inactive","file":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","generation":181,"global":false,"update":5}' AS BLOB), 181, 0, 1, NULL);
INSERT INTO change VALUES (189792257, CAST('/fleet/versions/app.container' AS BLOB), CAST('{"set":"box","versions":[{"at":1704110445,"by":"root@m1","file":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391"}]}' AS BLOB), 181, 0, 1, NULL);
INSERT INTO change VALUES (189792258, CAST('/fleet/file/4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391' AS BLOB), CAST('[Container]
Image=registry.test/app:1
' AS BLOB), 181, 0, 1, NULL);
INSERT INTO change VALUES (191889408, CAST('/fleet/set/box' AS BLOB), CAST('{"at":1704110445,"by":"root@m1","created":["app.container"],"release":1}' AS BLOB), 180, 0, 2, 188743680);
INSERT INTO change VALUES (192937984, CAST('/fleet/releases/box' AS BLOB), CAST('{"at":1704110445,"outcome":"complete","releases":[{"at":1704110444,"by":"root@m1","number":1,"outcome":"complete"}],"serial":2,"to":1}' AS BLOB), 178, 0, 2, 186646528);
INSERT INTO change VALUES (193986560, CAST('/fleet/update/5' AS BLOB), CAST('{"at":1704110445,"by":"root@m1","command":"fleetctl apply box","created":true,"description":"03f672974c2e48e6b2f1568a2f018c7ce8c6f823","kind":"apply","nonce":1652530521,"number":5,"release":1,"request":"4561fb35f8adac3c1625fdf91634f422e12e2e56","services":["app.container"],"set":"box","state":"complete","term":2}' AS BLOB), 176, 0, 4, 190840832);
INSERT INTO change VALUES (195035136, CAST('/fleet/unit/db.service' AS BLOB), CAST('{"at":1704110445,"byClaim":"root@m1","change":"created","desired":"launched","file":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","generation":186,"global":false}' AS BLOB), 186, 0, 1, NULL);
INSERT INTO change VALUES (195035137, CAST('/fleet/versions/db.service' AS BLOB), CAST('{"versions":[{"at":1704110445,"by":"root@m1","file":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58"}]}' AS BLOB), 186, 0, 1, NULL);
INSERT INTO change VALUES (195035138, CAST('/fleet/file/d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity
StateDirectory=db
ExecStartPre=/bin/sh -c ''echo row >>%S/db/rows''

[X-Fleet]
Data=local
MachineMetadata=role=main
' AS BLOB), 186, 0, 1, NULL);
INSERT INTO change VALUES (196083712, CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/db.service' AS BLOB), CAST('{"desired":"launched","file":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","generation":186}' AS BLOB), 187, 0, 1, NULL);
INSERT INTO change VALUES (196083713, CAST('/fleet/placement/db.service' AS BLOB), CAST('{"generation":186,"home":"40f79b232e7949b198875310f91de0cd","hostname":"m1","machine":"40f79b232e7949b198875310f91de0cd","reason":"fewest units of the machines that fit"}' AS BLOB), 187, 0, 1, NULL);
INSERT INTO change VALUES (197132288, CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/db.service' AS BLOB), CAST('{"active":"active","generation":186,"hash":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","load":"loaded","since":1799514759,"state":"launched","sub":"running"}' AS BLOB), 188, 63734114629040805, 1, NULL);
INSERT INTO change VALUES (198180864, CAST('/fleet/history/batch/000000005' AS BLOB), CAST('{"atMs":1704110444227,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":166,"since":1799514758,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110444622,"desiredState":"launched","event":"state","generation":51,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":168,"since":1799514758,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110444649,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":50,"hash":"97f9d5fe11c9159efd0166e416cf0327a8544abd","name":"web@.service","revision":171}
{"atMs":1704110445012,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":181,"hash":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","name":"app.container","revision":181}
{"atMs":1704110445191,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":186,"hash":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","name":"db.service","revision":186}
{"atMs":1704110445191,"event":"placed","hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"db.service","reason":"fewest units of the machines that fit","revision":187}
{"atMs":1704110445301,"desiredState":"launched","event":"state","generation":186,"hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"db.service","revision":188,"since":1799514759,"systemdActiveState":"active","systemdSubState":"running"}
' AS BLOB), 167, 0, 2, 175112192);
INSERT INTO change VALUES (198180865, CAST('/fleet/history/index/000000005' AS BLOB), CAST('{"bytes":1572,"firstMs":1704110444227,"lastMs":1704110445301,"names":"3001800300050840880009094cc001a8"}' AS BLOB), 167, 0, 2, 175112193);
INSERT INTO change VALUES (198180866, CAST('/fleet/history/head' AS BLOB), CAST('{"atMs":1704110445301,"machines":2,"revision":188,"sinceMs":1704110403983}' AS BLOB), 5, 0, 24, 175112194);
INSERT INTO change VALUES (200278016, CAST('/fleet/token/3ab02f50f5da' AS BLOB), CAST('{"by":"user:root","created":1704110445,"expires":1704196845,"hash":"ba04c3ac3014cf8780fe77db46fe289383513362deb0df2a43509ad3cd9207fa","kind":"person","name":"anna","role":"view","usedBy":"bf128785a545b6f71d291c26d536f5fc96d63ec4637d6463172a20a31c36be51"}' AS BLOB), 190, 0, 2, 199229440);
INSERT INTO change VALUES (200278017, CAST('/fleet/key/bf128785a545b6f71d291c26d536f5fc96d63ec4637d6463172a20a31c36be51' AS BLOB), CAST('{"by":"user:root","issued":1704110445,"kind":"person","name":"anna","role":"view"}' AS BLOB), 191, 0, 1, NULL);
INSERT INTO change VALUES (202375168, CAST('/fleet/token/bc31ac08f26f' AS BLOB), CAST('{"by":"user:root","created":1704110446,"expires":1704196846,"hash":"44d380b33ac834e84b8a91471c932f24bc9b0536fdb7c2151672ba6c299c1700","kind":"person","name":"bob","role":"view","usedBy":"b2d33c1a977b2b7b142fa87fdef195fa77fb7af05f9a00437e3daa6037d7f3b9"}' AS BLOB), 192, 0, 2, 201326592);
INSERT INTO change VALUES (203423744, CAST('/fleet/key/b2d33c1a977b2b7b142fa87fdef195fa77fb7af05f9a00437e3daa6037d7f3b9' AS BLOB), CAST('{"by":"user:root","issued":1704110446,"kind":"person","name":"bob","revoked":1704110446,"role":"view"}' AS BLOB), 193, 0, 2, 202375169);
INSERT INTO change VALUES (205520896, CAST('/fleet/token/87c8d10d3b4f' AS BLOB), CAST('{"by":"user:root","created":1704110446,"expires":1704196846,"hash":"dd9767e58d35336aa83163d3b3dd8dff1834f68d94c287e03fbbdc3a0c3fef89","kind":"person","name":"ci","role":"deploy","sets":["shop"],"usedBy":"de2055aa47da8ffc5ba52bc681118d6c0cdd97fcdc45bf482a0987cc0cc9669f"}' AS BLOB), 195, 0, 2, 204472320);
INSERT INTO change VALUES (205520897, CAST('/fleet/key/de2055aa47da8ffc5ba52bc681118d6c0cdd97fcdc45bf482a0987cc0cc9669f' AS BLOB), CAST('{"by":"user:root","expires":1735646447,"issued":1704110447,"kind":"person","name":"ci","role":"deploy","sets":["shop"]}' AS BLOB), 196, 0, 1, NULL);
INSERT INTO change VALUES (206569472, CAST('/fleet/checkup/ask' AS BLOB), CAST('{"machine":"40f79b232e7949b198875310f91de0cd"}' AS BLOB), 197, 0, 1, NULL);
INSERT INTO change VALUES (207618048, CAST('/fleet/report/40f79b232e7949b198875310f91de0cd/e26dd6ee89baa5' AS BLOB), CAST('{"address":"10.77.1.11","asked":197,"certificate":"/var/lib/fleet/pki/people-ca.pem","expires":4857710402,"hostname":"m1","known":15,"late":0,"store":"/var/lib/fleet/store.db","units":8,"unplaced":1,"unplacedUnits":["unplaced.service no machine has role=none (2 machines)"],"version":"2.2.0","view":true,"wallMs":1704110447412}' AS BLOB), 198, 63734114629040805, 1, NULL);
INSERT INTO change VALUES (208666624, CAST('/fleet/report/c498d91bb8264b9583e65c494a2ee09f/583aaf98f6a83a0c' AS BLOB), CAST('{"address":"10.77.1.12","asked":197,"certificate":"/var/lib/fleet/pki/people-ca.pem","expires":4857710402,"hostname":"m2","late":0,"store":"https://10.77.1.11:2379","units":4,"version":"2.2.0","wallMs":1704110447442}' AS BLOB), 199, 6357586895494986252, 1, NULL);
INSERT INTO change VALUES (209715200, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"at":1704110448,"byClaim":"root@m1","desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":11,"global":false,"healthyMs":2000,"restart":11}' AS BLOB), 10, 0, 2, 10485768);
INSERT INTO change VALUES (210763776, CAST('/fleet/schedule/c498d91bb8264b9583e65c494a2ee09f/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":11,"healthyMs":2000,"restart":11}' AS BLOB), 11, 0, 2, 11534344);
INSERT INTO change VALUES (210763777, CAST('/fleet/placement/worker.service' AS BLOB), CAST('{"generation":11,"hostname":"m2","machine":"c498d91bb8264b9583e65c494a2ee09f"}' AS BLOB), 11, 0, 2, 11534345);
INSERT INTO change VALUES (211812352, CAST('/fleet/state/c498d91bb8264b9583e65c494a2ee09f/worker.service' AS BLOB), CAST('{"active":"active","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","provisional":true,"since":1799514762,"state":"launched","sub":"running"}' AS BLOB), 16, 6357586895494986252, 2, 16777216);
INSERT INTO change VALUES (212860928, CAST('/fleet/history/batch/000000005' AS BLOB), CAST('{"atMs":1704110444227,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":166,"since":1799514758,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110444622,"desiredState":"launched","event":"state","generation":51,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":168,"since":1799514758,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110444649,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":50,"hash":"97f9d5fe11c9159efd0166e416cf0327a8544abd","name":"web@.service","revision":171}
{"atMs":1704110445012,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":181,"hash":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","name":"app.container","revision":181}
{"atMs":1704110445191,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":186,"hash":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","name":"db.service","revision":186}
{"atMs":1704110445191,"event":"placed","hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"db.service","reason":"fewest units of the machines that fit","revision":187}
{"atMs":1704110445301,"desiredState":"launched","event":"state","generation":186,"hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"db.service","revision":188,"since":1799514759,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110448376,"by":"root@m1","desiredState":"launched","event":"requested","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","restart":true,"revision":200}
{"atMs":1704110448463,"desiredState":"launched","event":"state","generation":11,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"worker.service","revision":202,"since":1799514762,"systemdActiveState":"active","systemdSubState":"running"}
' AS BLOB), 167, 0, 3, 198180864);
INSERT INTO change VALUES (212860929, CAST('/fleet/history/index/000000005' AS BLOB), CAST('{"bytes":2036,"firstMs":1704110444227,"lastMs":1704110448463,"names":"7001800300050840880009894cc001a9"}' AS BLOB), 167, 0, 3, 198180865);
INSERT INTO change VALUES (212860930, CAST('/fleet/history/head' AS BLOB), CAST('{"atMs":1704110448463,"machines":2,"revision":202,"sinceMs":1704110403983}' AS BLOB), 5, 0, 25, 198180866);
INSERT INTO change VALUES (213909504, CAST('/fleet/state/c498d91bb8264b9583e65c494a2ee09f/worker.service' AS BLOB), CAST('{"active":"active","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","since":1799514762,"state":"launched","sub":"running"}' AS BLOB), 16, 6357586895494986252, 3, 211812352);
INSERT INTO change VALUES (214958080, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"at":1704110448,"byClaim":"root@m1","desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":11,"global":false,"judged":true,"restart":11}' AS BLOB), 10, 0, 3, 209715200);
INSERT INTO change VALUES (214958081, CAST('/fleet/versions/worker.service' AS BLOB), CAST('{"judged":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","versions":[{"at":1704110408,"by":"root@m1","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1"}]}' AS BLOB), 10, 0, 2, 10485769);
INSERT INTO change VALUES (216006656, CAST('/fleet/history/batch/000000005' AS BLOB), CAST('{"atMs":1704110444227,"desiredState":"launched","event":"state","hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":166,"since":1799514758,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110444622,"desiredState":"launched","event":"state","generation":51,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"web@2.service","revision":168,"since":1799514758,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110444649,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":50,"hash":"97f9d5fe11c9159efd0166e416cf0327a8544abd","name":"web@.service","revision":171}
{"atMs":1704110445012,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":181,"hash":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","name":"app.container","revision":181}
{"atMs":1704110445191,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":186,"hash":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","name":"db.service","revision":186}
{"atMs":1704110445191,"event":"placed","hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"db.service","reason":"fewest units of the machines that fit","revision":187}
{"atMs":1704110445301,"desiredState":"launched","event":"state","generation":186,"hostname":"m1","machineID":"40f79b232e7949b198875310f91de0cd","name":"db.service","revision":188,"since":1799514759,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110448376,"by":"root@m1","desiredState":"launched","event":"requested","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","restart":true,"revision":200}
{"atMs":1704110448463,"desiredState":"launched","event":"state","generation":11,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"worker.service","revision":202,"since":1799514762,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110450488,"desiredState":"launched","event":"state","generation":11,"hostname":"m2","machineID":"c498d91bb8264b9583e65c494a2ee09f","name":"worker.service","revision":204,"since":1799514762,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110450506,"event":"verdict","hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","revision":205}
' AS BLOB), 167, 0, 4, 212860928);
INSERT INTO change VALUES (216006657, CAST('/fleet/history/index/000000005' AS BLOB), CAST('{"bytes":2426,"firstMs":1704110444227,"lastMs":1704110450506,"names":"7001800300050840880009894cc001a9"}' AS BLOB), 167, 0, 4, 212860929);
INSERT INTO change VALUES (216006658, CAST('/fleet/history/head' AS BLOB), CAST('{"atMs":1704110450506,"machines":2,"revision":205,"sinceMs":1704110403983}' AS BLOB), 5, 0, 26, 212860930);
INSERT INTO change VALUES (217055232, CAST('/fleet/cluster' AS BLOB), CAST('{"backup":{"at":1704110450,"copies":["c498d91bb8264b9583e65c494a2ee09f"],"machine":"40f79b232e7949b198875310f91de0cd"},"epoch":0}' AS BLOB), 207, 0, 1, NULL);
INSERT INTO change VALUES (218103808, CAST('/fleet/engine/leader' AS BLOB), NULL, 0, 0, 0, 3145728);
CREATE TABLE live ( key BLOB PRIMARY KEY, change INTEGER NOT NULL, created INTEGER NOT NULL, lease INTEGER NOT NULL, version INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO live VALUES (CAST('/fleet/checkup/ask' AS BLOB), 206569472, 197, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/cluster' AS BLOB), 217055232, 207, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/current/word' AS BLOB), 78643200, 37, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/domains/web@1.service' AS BLOB), 156237824, 47, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/domains/web@2.service' AS BLOB), 167772160, 47, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/endpoint/web/c498d91bb8264b9583e65c494a2ee09f/web@1.service' AS BLOB), 164626433, 157, 6357586895494986252, 1);
INSERT INTO live VALUES (CAST('/fleet/endpoint/web/c498d91bb8264b9583e65c494a2ee09f/web@2.service' AS BLOB), 176160769, 168, 6357586895494986252, 1);
INSERT INTO live VALUES (CAST('/fleet/file/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), 49283088, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), 49283086, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/3db455ff73f16c06c735e6ad9bfe3857d187a469' AS BLOB), 99614722, 76, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/file/40542e3495e4e5a76faf6302dabb43a3be6978b5' AS BLOB), 10485773, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391' AS BLOB), 189792258, 181, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), 49283087, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/7276d6104dd1bbd1792ce9f6fda685ef7e600ee1' AS BLOB), 10485774, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52' AS BLOB), 24117250, 10, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/file/97f9d5fe11c9159efd0166e416cf0327a8544abd' AS BLOB), 179306498, 149, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/file/a3e46654e5ab78c5d461a821c65f5611b0d7e01b' AS BLOB), 25165826, 24, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/b2ed98d125d8433fa46372f6aec9dcac788b8153' AS BLOB), 139460610, 104, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/file/c91974c1975552b3eca304288b3ddb5280e01c8b' AS BLOB), 49283089, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58' AS BLOB), 195035138, 186, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/d593d15223d1b5bdd887a158a8b892ac12823cce' AS BLOB), 20971522, 20, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6' AS BLOB), 10485771, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/e157e2e201b61fc86446c907deb9c5cc462cdaf0' AS BLOB), 10485770, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/held/40f79b232e7949b198875310f91de0cd/exclusive.service' AS BLOB), 12582913, 12, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000001' AS BLOB), 30408704, 5, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000002' AS BLOB), 62914560, 36, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000003' AS BLOB), 112197632, 63, 0, 7);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000004' AS BLOB), 170917888, 111, 0, 9);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000005' AS BLOB), 216006656, 167, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/history/head' AS BLOB), 216006658, 5, 0, 26);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000001' AS BLOB), 30408705, 5, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000002' AS BLOB), 62914561, 36, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000003' AS BLOB), 112197633, 63, 0, 7);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000004' AS BLOB), 170917889, 111, 0, 9);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000005' AS BLOB), 216006657, 167, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/hold/exclusive.service' AS BLOB), 12582912, 12, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/job/migrate.service' AS BLOB), 58720256, 53, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/job/tick.timer' AS BLOB), 54525952, 52, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/03f672974c2e48e6b2f1568a2f018c7ce8c6f823' AS BLOB), 183500800, 175, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), 149946370, 41, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/0774cacea01a2672233aa23b034578b1a002afcb' AS BLOB), 44040192, 41, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/kept/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), 149946368, 41, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/271ac93c44ac198d92e706c6d6f1d84aefcfa337' AS BLOB), 48234496, 38, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/kept/2c8abb692dc69b44bffc2b2d921ddb682fe1f149' AS BLOB), 40894464, 39, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/3db455ff73f16c06c735e6ad9bfe3857d187a469' AS BLOB), 139460611, 104, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/495a53edd82061f3e21f934a77944d3ab28666f3' AS BLOB), 104857600, 99, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/kept/4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391' AS BLOB), 185597952, 177, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), 149946369, 41, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/70cfbf1f1c69c0106b1f04b67c262b0d16f96265' AS BLOB), 147849216, 141, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/7bee8f3b184e1e141ff76efe369c3b8bfc50e64c' AS BLOB), 178257920, 140, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/kept/9bc33c94b09533fab2c353faa7643d9bebdc72ba' AS BLOB), 78643201, 75, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/b2ed98d125d8433fa46372f6aec9dcac788b8153' AS BLOB), 179306499, 149, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/c91974c1975552b3eca304288b3ddb5280e01c8b' AS BLOB), 99614723, 76, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/ce803e67232745968db7d0859c7e6c25cd1bea3d' AS BLOB), 76546048, 73, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/e136aea80e0e2a278f303b0e223d353c67df003c' AS BLOB), 150994944, 143, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/key/2c0f6610e23e5bd776085241bbaec3cb0184b123a6211aba9dc759471f5dcbcd' AS BLOB), 4194304, 4, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/key/b2d33c1a977b2b7b142fa87fdef195fa77fb7af05f9a00437e3daa6037d7f3b9' AS BLOB), 203423744, 193, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/key/bf128785a545b6f71d291c26d536f5fc96d63ec4637d6463172a20a31c36be51' AS BLOB), 200278017, 191, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/key/d1b45e37b12eab76627e1e9876a33fed8ce59b7ecb0022ddb5dc088fe778c9d4' AS BLOB), 7340032, 7, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/key/de2055aa47da8ffc5ba52bc681118d6c0cdd97fcdc45bf482a0987cc0cc9669f' AS BLOB), 205520897, 196, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/machine/40f79b232e7949b198875310f91de0cd' AS BLOB), 2097152, 2, 63734114629040805, 1);
INSERT INTO live VALUES (CAST('/fleet/machine/c498d91bb8264b9583e65c494a2ee09f' AS BLOB), 8388608, 8, 6357586895494986252, 1);
INSERT INTO live VALUES (CAST('/fleet/metadata/c498d91bb8264b9583e65c494a2ee09f' AS BLOB), 36700160, 35, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/db.service' AS BLOB), 196083713, 187, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/exclusive.service' AS BLOB), 11534337, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/loaded.service' AS BLOB), 22020097, 21, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/migrate.service' AS BLOB), 50331649, 48, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/plain.service' AS BLOB), 28311553, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/placement/tick.service' AS BLOB), 50331651, 48, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/tick.timer' AS BLOB), 50331657, 48, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/unplaced.service' AS BLOB), 26214400, 25, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/web@1.service' AS BLOB), 157286401, 48, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/placement/web@2.service' AS BLOB), 168820737, 48, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/placement/worker.service' AS BLOB), 210763777, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/release/box/1' AS BLOB), 186646529, 178, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/release/shop/1' AS BLOB), 45088769, 43, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/release/shop/2' AS BLOB), 105906177, 101, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/release/shop/3' AS BLOB), 152043521, 145, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/releases/box' AS BLOB), 192937984, 178, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/releases/shop' AS BLOB), 181403648, 43, 0, 12);
INSERT INTO live VALUES (CAST('/fleet/removed/9f05' AS BLOB), 33554432, 32, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/report/40f79b232e7949b198875310f91de0cd/e26dd6ee89baa5' AS BLOB), 207618048, 198, 63734114629040805, 1);
INSERT INTO live VALUES (CAST('/fleet/report/c498d91bb8264b9583e65c494a2ee09f/583aaf98f6a83a0c' AS BLOB), 208666624, 199, 6357586895494986252, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/db.service' AS BLOB), 196083712, 187, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/exclusive.service' AS BLOB), 11534336, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/global.service' AS BLOB), 11534338, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/loaded.service' AS BLOB), 22020096, 21, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/migrate.service' AS BLOB), 50331648, 48, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/plain.service' AS BLOB), 28311552, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/tick.service' AS BLOB), 50331650, 48, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/40f79b232e7949b198875310f91de0cd/tick.timer' AS BLOB), 50331656, 48, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/c498d91bb8264b9583e65c494a2ee09f/global.service' AS BLOB), 11534339, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/c498d91bb8264b9583e65c494a2ee09f/web@1.service' AS BLOB), 157286400, 48, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/schedule/c498d91bb8264b9583e65c494a2ee09f/web@2.service' AS BLOB), 168820736, 48, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/schedule/c498d91bb8264b9583e65c494a2ee09f/worker.service' AS BLOB), 210763776, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/secret/word/187740304412' AS BLOB), 38797313, 37, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/secret/word/411605526664' AS BLOB), 78643202, 75, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/set/box' AS BLOB), 191889408, 180, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/set/shop' AS BLOB), 180355072, 45, 0, 6);
INSERT INTO live VALUES (CAST('/fleet/started/web@1.service' AS BLOB), 165675008, 69, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/started/web@2.service' AS BLOB), 177209344, 67, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/db.service' AS BLOB), 197132288, 188, 63734114629040805, 1);
INSERT INTO live VALUES (CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/exclusive.service' AS BLOB), 19922944, 19, 63734114629040805, 1);
INSERT INTO live VALUES (CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/global.service' AS BLOB), 17825792, 17, 63734114629040805, 1);
INSERT INTO live VALUES (CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/loaded.service' AS BLOB), 23068672, 22, 63734114629040805, 1);
INSERT INTO live VALUES (CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/migrate.service' AS BLOB), 59768832, 57, 63734114629040805, 1);
INSERT INTO live VALUES (CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/plain.service' AS BLOB), 31457280, 18, 63734114629040805, 3);
INSERT INTO live VALUES (CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/tick.service' AS BLOB), 53477376, 51, 63734114629040805, 1);
INSERT INTO live VALUES (CAST('/fleet/state/40f79b232e7949b198875310f91de0cd/tick.timer' AS BLOB), 57671680, 54, 63734114629040805, 2);
INSERT INTO live VALUES (CAST('/fleet/state/c498d91bb8264b9583e65c494a2ee09f/global.service' AS BLOB), 14680064, 14, 6357586895494986252, 1);
INSERT INTO live VALUES (CAST('/fleet/state/c498d91bb8264b9583e65c494a2ee09f/web@1.service' AS BLOB), 164626432, 61, 6357586895494986252, 14);
INSERT INTO live VALUES (CAST('/fleet/state/c498d91bb8264b9583e65c494a2ee09f/web@2.service' AS BLOB), 176160768, 62, 6357586895494986252, 13);
INSERT INTO live VALUES (CAST('/fleet/state/c498d91bb8264b9583e65c494a2ee09f/worker.service' AS BLOB), 213909504, 16, 6357586895494986252, 3);
INSERT INTO live VALUES (CAST('/fleet/token/3ab02f50f5da' AS BLOB), 200278016, 190, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/token/44baad8b8558' AS BLOB), 6291456, 6, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/token/87c8d10d3b4f' AS BLOB), 205520896, 195, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/token/bc31ac08f26f' AS BLOB), 202375168, 192, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/unit/app.container' AS BLOB), 189792256, 181, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/db.service' AS BLOB), 195035136, 186, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/exclusive.service' AS BLOB), 10485760, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/global.service' AS BLOB), 10485762, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/loaded.service' AS BLOB), 20971520, 20, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/migrate.service' AS BLOB), 49283074, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/plain.service' AS BLOB), 32505856, 10, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/unit/stored@.service' AS BLOB), 24117248, 23, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/tick.service' AS BLOB), 49283076, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/tick.timer' AS BLOB), 49283078, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/unplaced.service' AS BLOB), 25165824, 24, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/web@.service' AS BLOB), 179306496, 47, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/unit/web@1.service' AS BLOB), 156237825, 47, 0, 6);
INSERT INTO live VALUES (CAST('/fleet/unit/web@2.service' AS BLOB), 167772161, 47, 0, 6);
INSERT INTO live VALUES (CAST('/fleet/unit/worker.service' AS BLOB), 214958080, 10, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/update/1' AS BLOB), 77594624, 40, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/update/2' AS BLOB), 101711872, 74, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/update/3' AS BLOB), 148897792, 97, 0, 9);
INSERT INTO live VALUES (CAST('/fleet/update/4' AS BLOB), 182452224, 142, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/update/5' AS BLOB), 193986560, 176, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/versions/app.container' AS BLOB), 189792257, 181, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/db.service' AS BLOB), 195035137, 186, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/exclusive.service' AS BLOB), 10485761, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/global.service' AS BLOB), 10485763, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/loaded.service' AS BLOB), 20971521, 20, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/migrate.service' AS BLOB), 49283075, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/plain.service' AS BLOB), 32505857, 10, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/versions/stored@.service' AS BLOB), 24117249, 23, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/tick.service' AS BLOB), 49283077, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/tick.timer' AS BLOB), 49283079, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/unplaced.service' AS BLOB), 25165825, 24, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/web@.service' AS BLOB), 179306497, 47, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/versions/web@1.service' AS BLOB), 156237826, 47, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/versions/web@2.service' AS BLOB), 167772162, 47, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/versions/worker.service' AS BLOB), 214958081, 10, 0, 2);
CREATE INDEX live_by_lease ON live (lease, key) WHERE lease <> 0;
CREATE TABLE lease (id INTEGER PRIMARY KEY, ttl_s INTEGER NOT NULL, left_us INTEGER);
INSERT INTO lease VALUES (63734114629040805, 15, 13052627);
INSERT INTO lease VALUES (6357586895494986252, 15, 13063849);
CREATE TABLE setting (name TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO setting VALUES ('compacted', 199);
INSERT INTO setting VALUES ('identity', -6848874518706266495);
COMMIT;
