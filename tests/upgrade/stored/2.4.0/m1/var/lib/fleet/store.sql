PRAGMA page_size = 4096;
PRAGMA auto_vacuum = 0;
PRAGMA application_id = 1718379877;
PRAGMA user_version = 2;
PRAGMA journal_mode = wal;
BEGIN;
CREATE TABLE change ( id INTEGER PRIMARY KEY, key BLOB NOT NULL, value BLOB, created INTEGER NOT NULL, lease INTEGER NOT NULL, version INTEGER NOT NULL, previous INTEGER);
INSERT INTO change VALUES (2097152, CAST('/fleet/machine/b3c20edbed8743f88b08008c2939877b' AS BLOB), CAST('{"address":"10.77.1.11","api":"https://10.77.1.11:4443","authority":true,"bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","facts":{"arch":"x86-64","cores":"2","memory":"24101"},"hostname":"m1","level":5,"metadata":{"role":"main"},"quadlet":true,"store":true,"ttl":15,"version":"2.4.0"}' AS BLOB), 2, 7951617694920631640, 1, NULL);
INSERT INTO change VALUES (3145728, CAST('/fleet/engine/leader' AS BLOB), CAST('{"epoch":2,"machine":"b3c20edbed8743f88b08008c2939877b"}' AS BLOB), 3, 7951617694920631640, 1, NULL);
INSERT INTO change VALUES (4194304, CAST('/fleet/key/3bf03b64df7dfa652ad9f380834c5a6517940a5f5b28893f1b85417e5308ff95' AS BLOB), CAST('{"hardware":"0162e3d3-c6fe-4e13-9cd7-1ca45d36a471","hostname":"m1","issued":1704110402,"kind":"machine","name":"b3c20edbed8743f88b08008c2939877b"}' AS BLOB), 4, 0, 1, NULL);
INSERT INTO change VALUES (6291456, CAST('/fleet/token/cfad24cd4c12' AS BLOB), CAST('{"by":"user:root","created":1704110403,"expires":1704196803,"hash":"4a4476d76ef4d583559f4f48c3d3c4df6977e692f7ca24987972340d7f124a39","kind":"machine"}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (7340032, CAST('/fleet/key/38b91ec955e4bacbf300d940efeefbb8d6eef703610641dc7560517b04a7d826' AS BLOB), CAST('{"by":"user:root","hardware":"f932445d-a8ec-415d-bf8c-800c88c3bc4d","hostname":"m2","issued":1704110404,"kind":"machine","name":"68455f01836b49dcb884339a794e99e5"}' AS BLOB), 7, 0, 1, NULL);
INSERT INTO change VALUES (8388608, CAST('/fleet/machine/68455f01836b49dcb884339a794e99e5' AS BLOB), CAST('{"address":"10.77.1.12","api":"https://10.77.1.12:4443","bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","facts":{"arch":"x86-64","cores":"2","memory":"24101"},"hostname":"m2","level":5,"metadata":{"role":"worker"},"quadlet":true,"ttl":15,"version":"2.4.0"}' AS BLOB), 8, 4089584572563598965, 1, NULL);
INSERT INTO change VALUES (10485760, CAST('/fleet/unit/exclusive.service' AS BLOB), CAST('{"at":1704110406,"byClaim":"root@m1","change":"created","desired":"launched","file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","generation":10,"global":false}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485761, CAST('/fleet/versions/exclusive.service' AS BLOB), CAST('{"versions":[{"at":1704110406,"by":"root@m1","file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0"}]}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485762, CAST('/fleet/unit/global.service' AS BLOB), CAST('{"at":1704110406,"byClaim":"root@m1","change":"created","desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":10,"global":true}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485763, CAST('/fleet/versions/global.service' AS BLOB), CAST('{"versions":[{"at":1704110406,"by":"root@m1","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6"}]}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485768, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"at":1704110406,"byClaim":"root@m1","change":"created","desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":10,"global":false}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485769, CAST('/fleet/versions/worker.service' AS BLOB), CAST('{"versions":[{"at":1704110406,"by":"root@m1","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1"}]}' AS BLOB), 10, 0, 1, NULL);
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
INSERT INTO change VALUES (11534336, CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/exclusive.service' AS BLOB), CAST('{"desired":"launched","exclusive":4,"file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534337, CAST('/fleet/placement/exclusive.service' AS BLOB), CAST('{"generation":10,"hostname":"m1","machine":"b3c20edbed8743f88b08008c2939877b","reason":"fewest units of the machines that fit"}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534338, CAST('/fleet/schedule/68455f01836b49dcb884339a794e99e5/global.service' AS BLOB), CAST('{"desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534339, CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/global.service' AS BLOB), CAST('{"desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534344, CAST('/fleet/schedule/68455f01836b49dcb884339a794e99e5/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534345, CAST('/fleet/placement/worker.service' AS BLOB), CAST('{"generation":10,"hostname":"m2","machine":"68455f01836b49dcb884339a794e99e5","reason":"fewest units of the machines that fit"}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (12582912, CAST('/fleet/hold/exclusive.service' AS BLOB), CAST('{"machine":"b3c20edbed8743f88b08008c2939877b","name":"m1","stop":4}' AS BLOB), 12, 0, 1, NULL);
INSERT INTO change VALUES (12582913, CAST('/fleet/held/b3c20edbed8743f88b08008c2939877b/exclusive.service' AS BLOB), CAST('{"machine":"b3c20edbed8743f88b08008c2939877b","name":"m1","stop":4}' AS BLOB), 12, 0, 1, NULL);
INSERT INTO change VALUES (14680064, CAST('/fleet/state/68455f01836b49dcb884339a794e99e5/global.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","load":"loaded","since":1799514577,"state":"launched","sub":"running"}' AS BLOB), 14, 4089584572563598965, 1, NULL);
INSERT INTO change VALUES (16777216, CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/exclusive.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","load":"loaded","since":1799514577,"state":"launched","sub":"running"}' AS BLOB), 16, 7951617694920631640, 1, NULL);
INSERT INTO change VALUES (17825792, CAST('/fleet/state/68455f01836b49dcb884339a794e99e5/worker.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","since":1799514577,"state":"launched","sub":"running"}' AS BLOB), 17, 4089584572563598965, 1, NULL);
INSERT INTO change VALUES (18874368, CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/global.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","load":"loaded","since":1799514577,"state":"launched","sub":"running"}' AS BLOB), 18, 7951617694920631640, 1, NULL);
INSERT INTO change VALUES (20971520, CAST('/fleet/unit/loaded.service' AS BLOB), CAST('{"at":1704110407,"byClaim":"root@m1","change":"created","desired":"loaded","file":"d593d15223d1b5bdd887a158a8b892ac12823cce","generation":20,"global":false}' AS BLOB), 20, 0, 1, NULL);
INSERT INTO change VALUES (20971521, CAST('/fleet/versions/loaded.service' AS BLOB), CAST('{"versions":[{"at":1704110407,"by":"root@m1","file":"d593d15223d1b5bdd887a158a8b892ac12823cce"}]}' AS BLOB), 20, 0, 1, NULL);
INSERT INTO change VALUES (20971522, CAST('/fleet/file/d593d15223d1b5bdd887a158a8b892ac12823cce' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 20, 0, 1, NULL);
INSERT INTO change VALUES (22020096, CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/loaded.service' AS BLOB), CAST('{"desired":"loaded","file":"d593d15223d1b5bdd887a158a8b892ac12823cce","generation":20}' AS BLOB), 21, 0, 1, NULL);
INSERT INTO change VALUES (22020097, CAST('/fleet/placement/loaded.service' AS BLOB), CAST('{"generation":20,"hostname":"m1","machine":"b3c20edbed8743f88b08008c2939877b","reason":"fewest units of the machines that fit"}' AS BLOB), 21, 0, 1, NULL);
INSERT INTO change VALUES (23068672, CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/loaded.service' AS BLOB), CAST('{"active":"inactive","generation":20,"hash":"d593d15223d1b5bdd887a158a8b892ac12823cce","load":"loaded","since":1704110407,"state":"loaded","sub":"dead"}' AS BLOB), 22, 7951617694920631640, 1, NULL);
INSERT INTO change VALUES (24117248, CAST('/fleet/unit/stored@.service' AS BLOB), CAST('{"at":1704110407,"byClaim":"root@m1","change":"created","desired":"inactive","file":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52","generation":23,"global":false}' AS BLOB), 23, 0, 1, NULL);
INSERT INTO change VALUES (24117249, CAST('/fleet/versions/stored@.service' AS BLOB), CAST('{"versions":[{"at":1704110407,"by":"root@m1","file":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52"}]}' AS BLOB), 23, 0, 1, NULL);
INSERT INTO change VALUES (24117250, CAST('/fleet/file/8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity
' AS BLOB), 10, 0, 2, 10485772);
INSERT INTO change VALUES (25165824, CAST('/fleet/unit/unplaced.service' AS BLOB), CAST('{"at":1704110407,"byClaim":"root@m1","change":"created","desired":"launched","file":"a3e46654e5ab78c5d461a821c65f5611b0d7e01b","generation":24,"global":false}' AS BLOB), 24, 0, 1, NULL);
INSERT INTO change VALUES (25165825, CAST('/fleet/versions/unplaced.service' AS BLOB), CAST('{"versions":[{"at":1704110407,"by":"root@m1","file":"a3e46654e5ab78c5d461a821c65f5611b0d7e01b"}]}' AS BLOB), 24, 0, 1, NULL);
INSERT INTO change VALUES (25165826, CAST('/fleet/file/a3e46654e5ab78c5d461a821c65f5611b0d7e01b' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=none
' AS BLOB), 24, 0, 1, NULL);
INSERT INTO change VALUES (26214400, CAST('/fleet/placement/unplaced.service' AS BLOB), CAST('{"generation":24,"why":"no machine has role=none (2 machines)"}' AS BLOB), 25, 0, 1, NULL);
INSERT INTO change VALUES (28311552, CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/plain.service' AS BLOB), CAST('{"desired":"launched","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5","generation":11,"healthyMs":2000,"restart":11}' AS BLOB), 11, 0, 2, 11534342);
INSERT INTO change VALUES (28311553, CAST('/fleet/placement/plain.service' AS BLOB), CAST('{"generation":11,"hostname":"m1","machine":"b3c20edbed8743f88b08008c2939877b"}' AS BLOB), 11, 0, 2, 11534343);
INSERT INTO change VALUES (30408704, CAST('/fleet/history/batch/000000001' AS BLOB), CAST('{"atMs":1704110402856,"event":"leader","hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","revision":3}
{"atMs":1704110405843,"change":"joined","event":"member","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","primaryIP":"10.77.1.12","revision":8}
{"atMs":1704110406831,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","name":"exclusive.service","revision":10}
{"atMs":1704110406831,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","name":"global.service","revision":10}
{"atMs":1704110406831,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52","name":"gone.service","revision":10}
{"atMs":1704110406831,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","name":"plain.service","revision":10}
{"atMs":1704110406831,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","revision":10}
{"atMs":1704110406833,"event":"placed","hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"exclusive.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110406833,"event":"placed","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"gone.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110406833,"event":"placed","hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"plain.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110406833,"event":"placed","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"worker.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110407119,"desiredState":"launched","event":"state","generation":10,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"global.service","revision":14,"since":1799514577,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110407135,"desiredState":"launched","event":"state","generation":10,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"gone.service","revision":15,"since":1799514577,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110407136,"desiredState":"launched","event":"state","generation":10,"hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"exclusive.service","revision":16,"since":1799514577,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110407147,"desiredState":"launched","event":"state","generation":10,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"worker.service","revision":17,"since":1799514577,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110407159,"desiredState":"launched","event":"state","generation":10,"hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"global.service","revision":18,"since":1799514577,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110407169,"desiredState":"launched","event":"state","generation":10,"hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"plain.service","revision":19,"since":1799514577,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110407311,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":20,"hash":"d593d15223d1b5bdd887a158a8b892ac12823cce","name":"loaded.service","revision":20}
{"atMs":1704110407312,"event":"placed","hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"loaded.service","reason":"fewest units of the machines that fit","revision":21}
{"atMs":1704110407359,"desiredState":"loaded","event":"state","generation":20,"hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"loaded.service","revision":22,"since":1704110407,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110407509,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":23,"hash":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52","name":"stored@.service","revision":23}
{"atMs":1704110407685,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":24,"hash":"a3e46654e5ab78c5d461a821c65f5611b0d7e01b","name":"unplaced.service","revision":24}
{"atMs":1704110407695,"event":"unplaced","name":"unplaced.service","revision":25,"why":"no machine has role=none (2 machines)"}
{"atMs":1704110407911,"by":"root@m1","desiredState":"launched","event":"requested","generation":11,"hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","name":"plain.service","restart":true,"revision":26}
{"atMs":1704110407998,"desiredState":"launched","event":"state","generation":11,"hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"plain.service","revision":28,"since":1799514577,"systemdActiveState":"active","systemdSubState":"running"}
' AS BLOB), 5, 0, 4, 13631488);
INSERT INTO change VALUES (30408705, CAST('/fleet/history/index/000000001' AS BLOB), CAST('{"bytes":5280,"firstMs":1704110402856,"lastMs":1704110407998,"names":"000898010106030000100891051800016100000108e0000c0000100300205008"}' AS BLOB), 5, 0, 4, 13631489);
INSERT INTO change VALUES (31457280, CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/plain.service' AS BLOB), CAST('{"active":"active","generation":11,"hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","load":"loaded","since":1799514577,"state":"launched","sub":"running"}' AS BLOB), 19, 7951617694920631640, 3, 29360128);
INSERT INTO change VALUES (32505856, CAST('/fleet/unit/plain.service' AS BLOB), CAST('{"at":1704110407,"byClaim":"root@m1","desired":"launched","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5","generation":11,"global":false,"judged":true,"restart":11}' AS BLOB), 10, 0, 3, 27262976);
INSERT INTO change VALUES (32505857, CAST('/fleet/versions/plain.service' AS BLOB), CAST('{"judged":"40542e3495e4e5a76faf6302dabb43a3be6978b5","versions":[{"at":1704110406,"by":"root@m1","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5"}]}' AS BLOB), 10, 0, 2, 10485767);
INSERT INTO change VALUES (33554432, CAST('/fleet/removed/9f05' AS BLOB), CAST('{"at":1704110410,"by":"root@m1"}' AS BLOB), 32, 0, 1, NULL);
INSERT INTO change VALUES (37748736, CAST('/fleet/metadata/68455f01836b49dcb884339a794e99e5' AS BLOB), CAST('{"rack":"7"}' AS BLOB), 36, 0, 1, NULL);
INSERT INTO change VALUES (38797313, CAST('/fleet/secret/word/904625439020' AS BLOB), CAST('{"at":1704110410,"by":"root@m1","data":"69e0969a1b90436ce619f8477abd0a25af0ebee24fce8c4d4baf0cae86691f9cc6307702235d6643bbd0f4825f4228f31e5c3434168dd8654f728dd3a4b822331dab22e177b34b96921c913679354b530196b1331535a07f2f83a70e0cd9188c88d9541cd1d98089d70e84f62ae5017fe72a7d2eba7d8ae6c2f4f904d3b2f10fb82171c93383651e0ba19013cfb764d1eff8d3fd616aca81c4296b8c1985188739eed92dfe02a40d9765052019bb27065df6d5900ce1467d6c91ddb2bc0400d564e2c8a634dda3fbf87224ca77d718466bf0a110be79b6bd2e65e5d604409f6907ffb3dfe0d7e9ccf4acfd7d1d221797a5437afd1efee8e2a5cbdf03d84a0f2f9a17605493e5d08eea6b05efee58a7f3d640168f680982629d6759f5","key":"006592a94141a2ac"}' AS BLOB), 37, 0, 1, NULL);
INSERT INTO change VALUES (40894464, CAST('/fleet/kept/271ac93c44ac198d92e706c6d6f1d84aefcfa337' AS BLOB), CAST('first
' AS BLOB), 39, 0, 1, NULL);
INSERT INTO change VALUES (41943040, CAST('/fleet/kept/996ca3044d08a3163cffc1c08c0cf5f65e31fb7c' AS BLOB), CAST('{"deployable":["TAG"],"flags":["--healthy-for=0"],"source":"shop","units":[{"desiredState":"launched","name":"migrate.service","options":[{"name":"ExecStart","section":"Service","value":"/bin/touch /run/migrated"},{"name":"Type","section":"Service","value":"oneshot"},{"name":"MachineMetadata","section":"X-Fleet","value":"role=main"}],"replaces":"none","set":"shop"},{"desiredState":"loaded","name":"tick.service","options":[{"name":"ExecStart","section":"Service","value":"/bin/true"},{"name":"Type","section":"Service","value":"oneshot"},{"name":"MachineMetadata","section":"X-Fleet","value":"role=main"}],"replaces":"none","set":"shop"},{"desiredState":"launched","name":"tick.timer","options":[{"name":"OnCalendar","section":"Timer","value":"2099-01-01"},{"name":"Persistent","section":"Timer","value":"true"},{"name":"MachineOf","section":"X-Fleet","value":"tick.service"}],"replaces":"none","set":"shop"},{"desiredState":"inactive","name":"web@.service","options":[{"name":"ExecStart","section":"Service","value":"/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''"},{"name":"Environment","section":"Service","value":"TAG=1"},{"name":"File","section":"X-Fleet","value":"web.conf 271ac93c44ac198d92e706c6d6f1d84aefcfa337"},{"name":"Memory","section":"X-Fleet","value":"16M"},{"name":"MachineMetadata","section":"X-Fleet","value":"role=worker"},{"name":"Secret","section":"X-Fleet","value":"word"},{"name":"Port","section":"X-Fleet","value":"http:810%i"},{"name":"HealthCheck","section":"X-Fleet","value":"http /"},{"name":"WaitFor","section":"X-Fleet","value":"migrate.service"},{"name":"Domain","section":"X-Fleet","value":"shop.test"},{"name":"SecretVersion","section":"X-Fleet","value":"word 904625439020"}],"replaces":"none","set":"shop"},{"desiredState":"launched","name":"web@1.service","replaces":"none","set":"shop"},{"desiredState":"launched","name":"web@2.service","replaces":"none","set":"shop"}],"uses":["web@.service Environment=TAG={{TAG}}"],"variables":["TAG=1"]}' AS BLOB), 40, 0, 1, NULL);
INSERT INTO change VALUES (45088768, CAST('/fleet/kept/0774cacea01a2672233aa23b034578b1a002afcb' AS BLOB), CAST('[Service]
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
' AS BLOB), 42, 0, 2, 44040195);
INSERT INTO change VALUES (46137345, CAST('/fleet/release/shop/1' AS BLOB), CAST('{"contents":[{"desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","units":["migrate.service"]},{"desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","units":["tick.service"]},{"desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","units":["tick.timer"]},{"desired":"inactive","file":"0774cacea01a2672233aa23b034578b1a002afcb","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"],"units":["web@.service"]},{"desired":"launched","file":"0774cacea01a2672233aa23b034578b1a002afcb","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"],"units":["web@1.service","web@2.service"]}]}' AS BLOB), 44, 0, 1, NULL);
INSERT INTO change VALUES (49283074, CAST('/fleet/unit/migrate.service' AS BLOB), CAST('{"at":1704110411,"byClaim":"root@m1","change":"created","desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","generation":47,"global":false,"update":1}' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (49283075, CAST('/fleet/versions/migrate.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110411,"by":"root@m1","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b"}]}' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (49283076, CAST('/fleet/unit/tick.service' AS BLOB), CAST('{"at":1704110411,"byClaim":"root@m1","change":"created","desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","generation":47,"global":false,"update":1}' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (49283077, CAST('/fleet/versions/tick.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110411,"by":"root@m1","file":"681bfedd89901a47deb7f02909b6071bdd0c2854"}]}' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (49283078, CAST('/fleet/unit/tick.timer' AS BLOB), CAST('{"at":1704110411,"byClaim":"root@m1","change":"created","desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","generation":47,"global":false,"update":1}' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (49283079, CAST('/fleet/versions/tick.timer' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110411,"by":"root@m1","file":"05770b09405f72e769fe5ad97d8abff9c19bef76"}]}' AS BLOB), 47, 0, 1, NULL);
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
INSERT INTO change VALUES (49283089, CAST('/fleet/file/791949df29ef6c967f03350906ee9db02e5171df' AS BLOB), CAST('[Service]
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
SecretVersion=word 904625439020
' AS BLOB), 47, 0, 1, NULL);
INSERT INTO change VALUES (50331648, CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/migrate.service' AS BLOB), CAST('{"desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","generation":47,"update":1}' AS BLOB), 48, 0, 1, NULL);
INSERT INTO change VALUES (50331649, CAST('/fleet/placement/migrate.service' AS BLOB), CAST('{"generation":47,"hostname":"m1","machine":"b3c20edbed8743f88b08008c2939877b","reason":"fewest units of the machines that fit"}' AS BLOB), 48, 0, 1, NULL);
INSERT INTO change VALUES (50331650, CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/tick.service' AS BLOB), CAST('{"desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","generation":47,"update":1}' AS BLOB), 48, 0, 1, NULL);
INSERT INTO change VALUES (50331651, CAST('/fleet/placement/tick.service' AS BLOB), CAST('{"generation":47,"hostname":"m1","machine":"b3c20edbed8743f88b08008c2939877b","reason":"it fits there together with the units that must run beside it"}' AS BLOB), 48, 0, 1, NULL);
INSERT INTO change VALUES (50331656, CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/tick.timer' AS BLOB), CAST('{"desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","generation":47,"update":1}' AS BLOB), 48, 0, 1, NULL);
INSERT INTO change VALUES (50331657, CAST('/fleet/placement/tick.timer' AS BLOB), CAST('{"generation":47,"hostname":"m1","machine":"b3c20edbed8743f88b08008c2939877b","reason":"it follows tick.service"}' AS BLOB), 48, 0, 1, NULL);
INSERT INTO change VALUES (52428800, CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/tick.service' AS BLOB), CAST('{"active":"inactive","generation":47,"hash":"681bfedd89901a47deb7f02909b6071bdd0c2854","load":"loaded","since":1704110411,"state":"loaded","sub":"dead"}' AS BLOB), 50, 7951617694920631640, 1, NULL);
INSERT INTO change VALUES (53477376, CAST('/fleet/job/tick.timer' AS BLOB), CAST('{"bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","generation":0,"last":1704110411352862,"machine":"b3c20edbed8743f88b08008c2939877b","name":"m1","unfired":true}' AS BLOB), 51, 0, 1, NULL);
INSERT INTO change VALUES (56623104, CAST('/fleet/job/migrate.service' AS BLOB), CAST('{"bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","ended":true,"generation":47,"machine":"b3c20edbed8743f88b08008c2939877b","name":"m1"}' AS BLOB), 52, 0, 2, 54525952);
INSERT INTO change VALUES (57671680, CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/migrate.service' AS BLOB), CAST('{"active":"inactive","generation":47,"hash":"235ef1048c751dd77a64fd6d5782ce6b0801609b","load":"loaded","result":"success","ended":1799514581,"runMs":28,"since":1799514581,"state":"launched","sub":"dead"}' AS BLOB), 55, 7951617694920631640, 1, NULL);
INSERT INTO change VALUES (57671681, CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/tick.timer' AS BLOB), CAST('{"active":"active","before":"tick.service","generation":47,"hash":"05770b09405f72e769fe5ad97d8abff9c19bef76","load":"loaded","nextRun":4070908800,"since":1799514581,"state":"launched","sub":"waiting"}' AS BLOB), 53, 7951617694920631640, 2, 55574528);
INSERT INTO change VALUES (60817408, CAST('/fleet/history/batch/000000002' AS BLOB), CAST('{"atMs":1704110410004,"desiredState":"launched","event":"state","generation":11,"hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"plain.service","revision":30,"since":1799514577,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110410031,"event":"verdict","hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","name":"plain.service","revision":31}
{"atMs":1704110410147,"by":"root@m1","event":"destroyed","name":"gone.service","revision":32}
{"atMs":1704110410148,"event":"unplaced","from":"68455f01836b49dcb884339a794e99e5","fromHostname":"m2","name":"gone.service","revision":33}
{"atMs":1704110410191,"event":"removed","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"gone.service","revision":34}
{"atMs":1704110411307,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":47,"hash":"235ef1048c751dd77a64fd6d5782ce6b0801609b","name":"migrate.service","revision":47}
{"atMs":1704110411307,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":47,"hash":"681bfedd89901a47deb7f02909b6071bdd0c2854","name":"tick.service","revision":47}
{"atMs":1704110411307,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":47,"hash":"05770b09405f72e769fe5ad97d8abff9c19bef76","name":"tick.timer","revision":47}
{"atMs":1704110411307,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":47,"hash":"791949df29ef6c967f03350906ee9db02e5171df","name":"web@.service","revision":47}
{"atMs":1704110411307,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":47,"hash":"791949df29ef6c967f03350906ee9db02e5171df","name":"web@1.service","revision":47}
{"atMs":1704110411307,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":47,"hash":"791949df29ef6c967f03350906ee9db02e5171df","name":"web@2.service","revision":47}
{"atMs":1704110411315,"event":"placed","hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"migrate.service","reason":"fewest units of the machines that fit","revision":48}
{"atMs":1704110411315,"event":"placed","hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"tick.service","reason":"it fits there together with the units that must run beside it","revision":48}
{"atMs":1704110411315,"event":"placed","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","reason":"fewest instances of the machines that fit","revision":48}
{"atMs":1704110411315,"event":"placed","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","reason":"fewest instances of the machines that fit","revision":48}
{"atMs":1704110411315,"event":"placed","hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"tick.timer","reason":"it follows tick.service","revision":48}
{"atMs":1704110411353,"desiredState":"loaded","event":"state","generation":47,"hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"tick.service","revision":50,"since":1704110411,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110411416,"desiredState":"launched","event":"state","generation":47,"hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"tick.timer","revision":53,"nextRun":4070908800,"since":1799514581,"systemdActiveState":"active","systemdSubState":"waiting"}
{"atMs":1704110411461,"event":"finished","generation":47,"hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"migrate.service","revision":54}
{"atMs":1704110411471,"desiredState":"launched","event":"state","generation":47,"hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"migrate.service","revision":55,"result":"success","ended":1799514581,"runMs":28,"since":1799514581,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110411472,"desiredState":"launched","event":"state","generation":47,"hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"tick.timer","revision":55,"nextRun":4070908800,"since":1799514581,"systemdActiveState":"active","systemdSubState":"waiting"}
{"atMs":1704110411499,"by":"root@m1","desiredState":"launched","event":"requested","generation":48,"hash":"791949df29ef6c967f03350906ee9db02e5171df","name":"web@1.service","revision":56}
{"atMs":1704110411499,"by":"root@m1","desiredState":"launched","event":"requested","generation":48,"hash":"791949df29ef6c967f03350906ee9db02e5171df","name":"web@2.service","revision":56}
' AS BLOB), 35, 0, 2, 36700160);
INSERT INTO change VALUES (60817409, CAST('/fleet/history/index/000000002' AS BLOB), CAST('{"bytes":4596,"firstMs":1704110410004,"lastMs":1704110411499,"names":"2008900101040900800000100c180170310000000040001c1100308158020048"}' AS BLOB), 35, 0, 2, 36700161);
INSERT INTO change VALUES (72351744, CAST('/fleet/kept/ce803e67232745968db7d0859c7e6c25cd1bea3d' AS BLOB), CAST('{"flags":["--healthy-for=0"],"secret":"word"}' AS BLOB), 69, 0, 1, NULL);
INSERT INTO change VALUES (73400320, CAST('/fleet/update/1' AS BLOB), CAST('{"at":1704110413,"by":"root@m1","command":"fleetctl apply shop","created":true,"description":"996ca3044d08a3163cffc1c08c0cf5f65e31fb7c","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"],"kind":"apply","nonce":327061190,"number":1,"outdated":true,"placed":["migrate.service","tick.service","tick.timer","web@1.service","web@2.service"],"release":1,"request":"833e2614aa0f1fee3d4150a8b872a32e358f736a","services":["migrate.service","tick.service","tick.timer","web@.service"],"set":"shop","state":"complete","term":2}' AS BLOB), 41, 0, 5, 71303168);
INSERT INTO change VALUES (74448896, CAST('/fleet/current/word' AS BLOB), CAST('{"former":904625439020,"version":312082334394}' AS BLOB), 37, 0, 2, 38797312);
INSERT INTO change VALUES (74448897, CAST('/fleet/kept/9bc33c94b09533fab2c353faa7643d9bebdc72ba' AS BLOB), CAST('Some secrets have former versions.
' AS BLOB), 71, 0, 1, NULL);
INSERT INTO change VALUES (74448898, CAST('/fleet/secret/word/312082334394' AS BLOB), CAST('{"at":1704110413,"by":"root@m1","data":"0c9793549be5d64e9304b982862c4f74c39360aeee1623474a728a96d2cdef3c801928963b23a0df889692225f6dbdc80f991da2945c3683463b6536fc85c802799d98f97ae25efb88df8dd473fe6dc7b3d8022f36a33c5e95c4c0ada687e00f715037bafe20cb2923e4c8b7e8e949316de2af312dcf154d4eff4c043fd6752e25f1f50b480b840bae6dab6515439910434cb16502771f662e631a4b9259c256f739e1b944420444f5d8aeaa004104de903997ffa1ca8f73844678510e4ed86eec7d9e4855aec82904de47e8ad018b74650bb0c9134ee08753b58ec3f3ca88d345b1b905ef5b0a20433b8b34ab23288a43c1c3d95cd86cf24cdb8b18e8d6751bd4aff3302061616661313fdbd36e90d2576403aadd47eb68a551287d","key":"006592a94141a2ac"}' AS BLOB), 71, 0, 1, NULL);
INSERT INTO change VALUES (96468994, CAST('/fleet/file/c2453f22beac5ddc1ca74b8e9e817ae55138d183' AS BLOB), CAST('[Service]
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
SecretVersion=word 312082334394
' AS BLOB), 73, 0, 3, 87031811);
INSERT INTO change VALUES (96468995, CAST('/fleet/kept/791949df29ef6c967f03350906ee9db02e5171df' AS BLOB), CAST('[Service]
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
SecretVersion=word 904625439020
' AS BLOB), 73, 0, 3, 87031812);
INSERT INTO change VALUES (98566144, CAST('/fleet/update/2' AS BLOB), CAST('{"at":1704110422,"by":"root@m1","command":"fleetctl secret set word","description":"ce803e67232745968db7d0859c7e6c25cd1bea3d","kind":"secret","nonce":1626927452,"number":2,"outdated":true,"request":"1832a5b3d2fe83929a9bc603d73ce469c813ce77","secretBefore":904625439020,"services":["web@.service"],"state":"complete","term":2}' AS BLOB), 70, 0, 5, 97517568);
INSERT INTO change VALUES (102760448, CAST('/fleet/kept/495a53edd82061f3e21f934a77944d3ab28666f3' AS BLOB), CAST('[Service]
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
' AS BLOB), 97, 0, 2, 101711875);
INSERT INTO change VALUES (103809025, CAST('/fleet/release/shop/2' AS BLOB), CAST('{"contents":[{"desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","units":["migrate.service"]},{"desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","units":["tick.service"]},{"desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","units":["tick.timer"]},{"desired":"inactive","file":"495a53edd82061f3e21f934a77944d3ab28666f3","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"],"units":["web@.service"]},{"desired":"launched","file":"495a53edd82061f3e21f934a77944d3ab28666f3","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"],"units":["web@1.service","web@2.service"]}]}' AS BLOB), 99, 0, 1, NULL);
INSERT INTO change VALUES (111149056, CAST('/fleet/history/batch/000000003' AS BLOB), CAST('{"atMs":1704110411944,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":59,"since":1704110411,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110411963,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":60,"since":1704110411,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110412810,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":62,"since":1799514582,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110412810,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":62,"since":1799514582,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110413133,"desiredState":"launched","event":"state","generation":48,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":63,"since":1799514583,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110413191,"desiredState":"launched","event":"state","generation":48,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":65,"since":1799514583,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110413569,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":49,"hash":"c2453f22beac5ddc1ca74b8e9e817ae55138d183","name":"web@1.service","revision":73}
{"atMs":1704110413665,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":75,"since":1799514583,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110417179,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":78,"since":1799514586,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110417686,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":80,"since":1799514587,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110418051,"desiredState":"launched","event":"state","generation":49,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":81,"since":1799514587,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110418073,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":49,"hash":"c2453f22beac5ddc1ca74b8e9e817ae55138d183","name":"web@2.service","revision":83}
{"atMs":1704110418211,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":85,"since":1799514583,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110421717,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":88,"since":1799514591,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110422510,"desiredState":"launched","event":"state","generation":49,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":90,"since":1799514592,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110422537,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":48,"hash":"c2453f22beac5ddc1ca74b8e9e817ae55138d183","name":"web@.service","revision":92}
{"atMs":1704110422927,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":50,"hash":"a59d3ddd157130cb1eb013ab28282adc6824b79b","name":"web@1.service","revision":103}
{"atMs":1704110422960,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":105,"since":1799514587,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
' AS BLOB), 61, 0, 8, 106954752);
INSERT INTO change VALUES (111149057, CAST('/fleet/history/index/000000003' AS BLOB), CAST('{"bytes":4527,"firstMs":1704110411944,"lastMs":1704110422960,"names":"30008001010408108100100048000160"}' AS BLOB), 61, 0, 8, 106954753);
INSERT INTO change VALUES (134217730, CAST('/fleet/file/a59d3ddd157130cb1eb013ab28282adc6824b79b' AS BLOB), CAST('[Service]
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
SecretVersion=word 312082334394
' AS BLOB), 103, 0, 3, 121634819);
INSERT INTO change VALUES (134217731, CAST('/fleet/kept/c2453f22beac5ddc1ca74b8e9e817ae55138d183' AS BLOB), CAST('[Service]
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
SecretVersion=word 312082334394
' AS BLOB), 103, 0, 3, 121634820);
INSERT INTO change VALUES (140509184, CAST('/fleet/kept/7bee8f3b184e1e141ff76efe369c3b8bfc50e64c' AS BLOB), CAST('second
' AS BLOB), 134, 0, 1, NULL);
INSERT INTO change VALUES (141557760, CAST('/fleet/kept/02cdf8a8edf590c044b845e1651c17fa4a1fa606' AS BLOB), CAST('{"deployable":["TAG"],"flags":["--healthy-for=0"],"source":"shop","units":[{"desiredState":"launched","generation":47,"name":"migrate.service","options":[{"name":"ExecStart","section":"Service","value":"/bin/touch /run/migrated"},{"name":"Type","section":"Service","value":"oneshot"},{"name":"MachineMetadata","section":"X-Fleet","value":"role=main"}],"replaces":"235ef1048c751dd77a64fd6d5782ce6b0801609b","set":"shop"},{"desiredState":"loaded","generation":47,"name":"tick.service","options":[{"name":"ExecStart","section":"Service","value":"/bin/true"},{"name":"Type","section":"Service","value":"oneshot"},{"name":"MachineMetadata","section":"X-Fleet","value":"role=main"}],"replaces":"681bfedd89901a47deb7f02909b6071bdd0c2854","set":"shop"},{"desiredState":"launched","generation":47,"name":"tick.timer","options":[{"name":"OnCalendar","section":"Timer","value":"2099-01-01"},{"name":"Persistent","section":"Timer","value":"true"},{"name":"MachineOf","section":"X-Fleet","value":"tick.service"}],"replaces":"05770b09405f72e769fe5ad97d8abff9c19bef76","set":"shop"},{"desiredState":"inactive","generation":49,"name":"web@.service","options":[{"name":"ExecStart","section":"Service","value":"/bin/sh -c ''cat /run/fleet/files/%n/web.conf $${CREDENTIALS_DIRECTORY:+%d/word} >/run/page-%i; echo $$TAG >>/run/page-%i; exec python3 -m http.server 810%i''"},{"name":"Environment","section":"Service","value":"TAG=2"},{"name":"File","section":"X-Fleet","value":"web.conf 7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"},{"name":"Memory","section":"X-Fleet","value":"16M"},{"name":"MachineMetadata","section":"X-Fleet","value":"role=worker"},{"name":"Secret","section":"X-Fleet","value":"word"},{"name":"Port","section":"X-Fleet","value":"http:810%i"},{"name":"HealthCheck","section":"X-Fleet","value":"http /"},{"name":"WaitFor","section":"X-Fleet","value":"migrate.service"},{"name":"Domain","section":"X-Fleet","value":"shop.test"},{"name":"SecretVersion","section":"X-Fleet","value":"word 312082334394"}],"replaces":"a59d3ddd157130cb1eb013ab28282adc6824b79b","set":"shop"},{"desiredState":"launched","generation":50,"name":"web@1.service","replaces":"a59d3ddd157130cb1eb013ab28282adc6824b79b","set":"shop"},{"desiredState":"launched","generation":50,"name":"web@2.service","replaces":"a59d3ddd157130cb1eb013ab28282adc6824b79b","set":"shop"}],"uses":["web@.service Environment=TAG={{TAG}}"],"variables":["TAG=2"]}' AS BLOB), 135, 0, 1, NULL);
INSERT INTO change VALUES (142606336, CAST('/fleet/update/3' AS BLOB), CAST('{"at":1704110436,"base":1,"by":"root@m1","command":"fleetctl deploy --set=shop TAG=2","kind":"deploy","lines":9,"log":["Variables: TAG=2","~ web@1.service, web@2.service  changed, restarted one after the other","      [Service] Environment=TAG=...","Unit web@1.service on m2 waits for its clients to turn to other endpoints before it stops","Unit web@1.service launched on 68455f01.../10.77.1.12","Unit web@2.service on m2 waits for its clients to turn to other endpoints before it stops","Unit web@2.service launched on 68455f01.../10.77.1.12","Unit web@.service stored","3 of 3 units are as the deployment says."],"nonce":2097492,"number":3,"outdated":true,"release":2,"request":"6aff0c6474a435833b86db558d353c4d8463ab62","services":["web@.service"],"set":"shop","state":"complete","term":3,"tries":1,"variables":["TAG=2"]}' AS BLOB), 94, 0, 10, 138412032);
INSERT INTO change VALUES (143654912, CAST('/fleet/kept/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), CAST('[Service]
ExecStart=/bin/touch /run/migrated
Type=oneshot

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 42, 0, 3, 101711872);
INSERT INTO change VALUES (143654913, CAST('/fleet/kept/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), CAST('[Service]
ExecStart=/bin/true
Type=oneshot

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 42, 0, 3, 101711873);
INSERT INTO change VALUES (143654914, CAST('/fleet/kept/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), CAST('[Timer]
OnCalendar=2099-01-01
Persistent=true

[X-Fleet]
MachineOf=tick.service
' AS BLOB), 42, 0, 3, 101711874);
INSERT INTO change VALUES (144703488, CAST('/fleet/kept/e136aea80e0e2a278f303b0e223d353c67df003c' AS BLOB), CAST('[Service]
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
' AS BLOB), 137, 0, 2, 143654915);
INSERT INTO change VALUES (145752065, CAST('/fleet/release/shop/3' AS BLOB), CAST('{"contents":[{"desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","units":["migrate.service"]},{"desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","units":["tick.service"]},{"desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","units":["tick.timer"]},{"desired":"inactive","file":"e136aea80e0e2a278f303b0e223d353c67df003c","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"],"units":["web@.service"]},{"desired":"launched","file":"e136aea80e0e2a278f303b0e223d353c67df003c","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"],"units":["web@1.service","web@2.service"]}]}' AS BLOB), 139, 0, 1, NULL);
INSERT INTO change VALUES (148897792, CAST('/fleet/domains/web@1.service' AS BLOB), CAST('{"domains":[{"domain":"shop.test","target":"_http._tcp.web","unit":"web@1.service"}]}' AS BLOB), 47, 0, 4, 108003328);
INSERT INTO change VALUES (148897793, CAST('/fleet/unit/web@1.service' AS BLOB), CAST('{"at":1704110436,"byClaim":"root@m1","change":"updated","checksDomain":true,"desired":"launched","domains":true,"file":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","generation":51,"global":false,"update":4}' AS BLOB), 47, 0, 6, 135266304);
INSERT INTO change VALUES (148897794, CAST('/fleet/versions/web@1.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110436,"by":"root@m1","checksDomain":true,"file":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110422,"by":"root@m1","checksDomain":true,"file":"a59d3ddd157130cb1eb013ab28282adc6824b79b","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110413,"by":"root@m1","checksDomain":true,"file":"c2453f22beac5ddc1ca74b8e9e817ae55138d183","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110411,"by":"root@m1","checksDomain":true,"file":"791949df29ef6c967f03350906ee9db02e5171df","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 47, 0, 5, 135266305);
INSERT INTO change VALUES (149946368, CAST('/fleet/schedule/68455f01836b49dcb884339a794e99e5/web@1.service' AS BLOB), CAST('{"checksDomain":true,"desired":"launched","file":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","generation":51,"memory":16,"secrets":true,"update":4,"waitFor":true}' AS BLOB), 48, 0, 5, 109051904);
INSERT INTO change VALUES (149946369, CAST('/fleet/placement/web@1.service' AS BLOB), CAST('{"generation":51,"hostname":"m2","machine":"68455f01836b49dcb884339a794e99e5"}' AS BLOB), 48, 0, 5, 109051905);
INSERT INTO change VALUES (156237824, CAST('/fleet/state/68455f01836b49dcb884339a794e99e5/web@1.service' AS BLOB), CAST('{"active":"active","endpoint":4487792751596997,"generation":51,"hash":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","load":"loaded","since":1799514610,"state":"launched","sub":"running"}' AS BLOB), 59, 4089584572563598965, 15, 154140672);
INSERT INTO change VALUES (156237825, CAST('/fleet/endpoint/web/68455f01836b49dcb884339a794e99e5/web@1.service' AS BLOB), CAST('{"address":"10.77.1.12","hostname":"m2","ports":[{"name":"http","port":8101}],"routes":[{"domain":"shop.test","target":"_http._tcp.web","unit":"web@1.service"}]}' AS BLOB), 149, 4089584572563598965, 1, NULL);
INSERT INTO change VALUES (157286400, CAST('/fleet/started/web@1.service' AS BLOB), CAST('{"files":["791949df29ef6c967f03350906ee9db02e5171df","c2453f22beac5ddc1ca74b8e9e817ae55138d183","a59d3ddd157130cb1eb013ab28282adc6824b79b","d6fb061e7ae3e463affdf911f4a298ceed489d5a"]}' AS BLOB), 64, 0, 4, 117440512);
INSERT INTO change VALUES (158334976, CAST('/fleet/domains/web@2.service' AS BLOB), CAST('{"domains":[{"domain":"shop.test","target":"_http._tcp.web","unit":"web@2.service"}]}' AS BLOB), 47, 0, 4, 121634816);
INSERT INTO change VALUES (158334977, CAST('/fleet/unit/web@2.service' AS BLOB), CAST('{"at":1704110440,"byClaim":"root@m1","change":"updated","checksDomain":true,"desired":"launched","domains":true,"file":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","generation":51,"global":false,"update":4}' AS BLOB), 47, 0, 6, 136314880);
INSERT INTO change VALUES (158334978, CAST('/fleet/versions/web@2.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110440,"by":"root@m1","checksDomain":true,"file":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110429,"by":"root@m1","checksDomain":true,"file":"a59d3ddd157130cb1eb013ab28282adc6824b79b","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110418,"by":"root@m1","checksDomain":true,"file":"c2453f22beac5ddc1ca74b8e9e817ae55138d183","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110411,"by":"root@m1","checksDomain":true,"file":"791949df29ef6c967f03350906ee9db02e5171df","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 47, 0, 5, 136314881);
INSERT INTO change VALUES (159383552, CAST('/fleet/schedule/68455f01836b49dcb884339a794e99e5/web@2.service' AS BLOB), CAST('{"checksDomain":true,"desired":"launched","file":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","generation":51,"memory":16,"secrets":true,"update":4,"waitFor":true}' AS BLOB), 48, 0, 5, 122683392);
INSERT INTO change VALUES (159383553, CAST('/fleet/placement/web@2.service' AS BLOB), CAST('{"generation":51,"hostname":"m2","machine":"68455f01836b49dcb884339a794e99e5"}' AS BLOB), 48, 0, 5, 122683393);
INSERT INTO change VALUES (161480704, CAST('/fleet/history/batch/000000004' AS BLOB), CAST('{"atMs":1704110426467,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":108,"since":1799514596,"systemdActiveState":"activating","systemdSubState":"condition"}
{"atMs":1704110427048,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":110,"since":1799514596,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110427472,"desiredState":"launched","event":"state","generation":50,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":111,"since":1799514597,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110429504,"desiredState":"launched","event":"state","generation":50,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":115,"since":1799514597,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110429525,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":50,"hash":"a59d3ddd157130cb1eb013ab28282adc6824b79b","name":"web@2.service","revision":116}
{"atMs":1704110429583,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":118,"since":1799514592,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110433088,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":121,"since":1799514602,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110433536,"desiredState":"launched","event":"state","generation":50,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":123,"since":1799514603,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110435563,"desiredState":"launched","event":"state","generation":50,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":127,"since":1799514603,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110435596,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":49,"hash":"a59d3ddd157130cb1eb013ab28282adc6824b79b","name":"web@.service","revision":128}
{"atMs":1704110435627,"event":"verdict","hash":"a59d3ddd157130cb1eb013ab28282adc6824b79b","name":"web@1.service","revision":129}
{"atMs":1704110435640,"event":"verdict","hash":"a59d3ddd157130cb1eb013ab28282adc6824b79b","name":"web@2.service","revision":130}
{"atMs":1704110436303,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":51,"hash":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","name":"web@1.service","revision":142}
{"atMs":1704110436373,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":144,"since":1799514597,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110439883,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":147,"since":1799514609,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110440482,"desiredState":"launched","event":"state","generation":51,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@1.service","revision":149,"since":1799514610,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110440523,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":51,"hash":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","name":"web@2.service","revision":151}
{"atMs":1704110440566,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":153,"since":1799514603,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
' AS BLOB), 109, 0, 9, 155189248);
INSERT INTO change VALUES (161480705, CAST('/fleet/history/index/000000004' AS BLOB), CAST('{"bytes":4333,"firstMs":1704110426467,"lastMs":1704110440566,"names":"30008001010408108100100048000160"}' AS BLOB), 109, 0, 9, 155189249);
INSERT INTO change VALUES (165675008, CAST('/fleet/state/68455f01836b49dcb884339a794e99e5/web@2.service' AS BLOB), CAST('{"active":"active","endpoint":2517884025840599,"generation":51,"hash":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","load":"loaded","since":1799514614,"state":"launched","sub":"running"}' AS BLOB), 60, 4089584572563598965, 13, 163577856);
INSERT INTO change VALUES (165675009, CAST('/fleet/endpoint/web/68455f01836b49dcb884339a794e99e5/web@2.service' AS BLOB), CAST('{"address":"10.77.1.12","hostname":"m2","ports":[{"name":"http","port":8102}],"routes":[{"domain":"shop.test","target":"_http._tcp.web","unit":"web@2.service"}]}' AS BLOB), 158, 4089584572563598965, 1, NULL);
INSERT INTO change VALUES (166723584, CAST('/fleet/started/web@2.service' AS BLOB), CAST('{"files":["791949df29ef6c967f03350906ee9db02e5171df","c2453f22beac5ddc1ca74b8e9e817ae55138d183","a59d3ddd157130cb1eb013ab28282adc6824b79b","d6fb061e7ae3e463affdf911f4a298ceed489d5a"]}' AS BLOB), 66, 0, 4, 130023424);
INSERT INTO change VALUES (167772160, CAST('/fleet/unit/web@.service' AS BLOB), CAST('{"at":1704110444,"byClaim":"root@m1","change":"updated","checksDomain":true,"desired":"inactive","file":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","generation":50,"global":false,"update":4}' AS BLOB), 47, 0, 4, 134217728);
INSERT INTO change VALUES (167772161, CAST('/fleet/versions/web@.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110444,"by":"root@m1","checksDomain":true,"file":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110435,"by":"root@m1","checksDomain":true,"file":"a59d3ddd157130cb1eb013ab28282adc6824b79b","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110422,"by":"root@m1","checksDomain":true,"file":"c2453f22beac5ddc1ca74b8e9e817ae55138d183","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110411,"by":"root@m1","checksDomain":true,"file":"791949df29ef6c967f03350906ee9db02e5171df","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 47, 0, 4, 134217729);
INSERT INTO change VALUES (167772162, CAST('/fleet/file/d6fb061e7ae3e463affdf911f4a298ceed489d5a' AS BLOB), CAST('[Service]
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
SecretVersion=word 312082334394
' AS BLOB), 142, 0, 3, 158334979);
INSERT INTO change VALUES (167772163, CAST('/fleet/kept/a59d3ddd157130cb1eb013ab28282adc6824b79b' AS BLOB), CAST('[Service]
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
SecretVersion=word 312082334394
' AS BLOB), 142, 0, 3, 158334980);
INSERT INTO change VALUES (168820736, CAST('/fleet/set/shop' AS BLOB), CAST('{"at":1704110444,"by":"root@m1","changed":[{"former":"a59d3ddd157130cb1eb013ab28282adc6824b79b","unit":"web@.service"},{"former":"a59d3ddd157130cb1eb013ab28282adc6824b79b","unit":"web@1.service"},{"former":"a59d3ddd157130cb1eb013ab28282adc6824b79b","unit":"web@2.service"}],"release":3}' AS BLOB), 46, 0, 6, 147849216);
INSERT INTO change VALUES (169869312, CAST('/fleet/update/4' AS BLOB), CAST('{"at":1704110444,"by":"root@m1","command":"fleetctl apply --var TAG=2 shop","description":"02cdf8a8edf590c044b845e1651c17fa4a1fa606","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"],"kind":"apply","nonce":1848865175,"number":4,"release":3,"request":"f2e4db2cc3d587547c88ba0b20e3f86e05bd5a8d","services":["web@.service"],"set":"shop","state":"complete","term":2}' AS BLOB), 136, 0, 5, 162529280);
INSERT INTO change VALUES (169869313, CAST('/fleet/releases/shop' AS BLOB), CAST('{"at":1704110444,"outcome":"complete","releases":[{"at":1704110436,"by":"root@m1","deployable":["TAG"],"number":3,"outcome":"complete","uses":["web@.service Environment=TAG={{TAG}}"],"variables":["TAG=2"]},{"at":1704110422,"by":"root@m1","deployable":["TAG"],"number":2,"outcome":"complete","uses":["web@.service Environment=TAG={{TAG}}"],"variables":["TAG=2"]},{"at":1704110411,"by":"root@m1","deployable":["TAG"],"number":1,"outcome":"complete","uses":["web@.service Environment=TAG={{TAG}}"],"variables":["TAG=1"]}],"serial":16,"to":3,"update":4}' AS BLOB), 44, 0, 16, 162529281);
INSERT INTO change VALUES (171966464, CAST('/fleet/kept/08a9ef548990d79bfd20f6a7feea39787b6483f1' AS BLOB), CAST('{"source":"box","units":[{"desiredState":"inactive","name":"app.container","options":[{"name":"Image","section":"Container","value":"registry.test/app:1@sha256:5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a"}],"replaces":"none","set":"box"}]}' AS BLOB), 164, 0, 1, NULL);
INSERT INTO change VALUES (174063616, CAST('/fleet/kept/1cd9b473c030e2da54f31bf8903d7433ea9139e0' AS BLOB), CAST('[Container]
Image=registry.test/app:1@sha256:5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a
' AS BLOB), 166, 0, 1, NULL);
INSERT INTO change VALUES (175112193, CAST('/fleet/release/box/1' AS BLOB), CAST('{"contents":[{"desired":"inactive","file":"1cd9b473c030e2da54f31bf8903d7433ea9139e0","units":["app.container"]}]}' AS BLOB), 167, 0, 1, NULL);
INSERT INTO change VALUES (178257920, CAST('/fleet/unit/app.container' AS BLOB), CAST('{"at":1704110445,"byClaim":"root@m1","change":"created","desired":"inactive","file":"1cd9b473c030e2da54f31bf8903d7433ea9139e0","generation":170,"global":false,"update":5}' AS BLOB), 170, 0, 1, NULL);
INSERT INTO change VALUES (178257921, CAST('/fleet/versions/app.container' AS BLOB), CAST('{"set":"box","versions":[{"at":1704110445,"by":"root@m1","file":"1cd9b473c030e2da54f31bf8903d7433ea9139e0"}]}' AS BLOB), 170, 0, 1, NULL);
INSERT INTO change VALUES (178257922, CAST('/fleet/file/1cd9b473c030e2da54f31bf8903d7433ea9139e0' AS BLOB), CAST('[Container]
Image=registry.test/app:1@sha256:5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a
' AS BLOB), 170, 0, 1, NULL);
INSERT INTO change VALUES (180355072, CAST('/fleet/set/box' AS BLOB), CAST('{"at":1704110445,"by":"root@m1","created":["app.container"],"release":1}' AS BLOB), 169, 0, 2, 177209344);
INSERT INTO change VALUES (181403648, CAST('/fleet/update/5' AS BLOB), CAST('{"at":1704110445,"by":"root@m1","command":"fleetctl apply box","created":true,"description":"08a9ef548990d79bfd20f6a7feea39787b6483f1","kind":"apply","nonce":1337414010,"number":5,"release":1,"request":"7a7d4d8bde23d197075f25731d488229eb84dfdd","services":["app.container"],"set":"box","state":"complete","term":2}' AS BLOB), 165, 0, 4, 179306496);
INSERT INTO change VALUES (181403649, CAST('/fleet/releases/box' AS BLOB), CAST('{"at":1704110445,"outcome":"complete","releases":[{"at":1704110445,"by":"root@m1","number":1,"outcome":"complete"}],"serial":4,"to":1,"update":5}' AS BLOB), 167, 0, 4, 179306497);
INSERT INTO change VALUES (182452224, CAST('/fleet/current/backup-repository' AS BLOB), CAST('{"version":535400232688}' AS BLOB), 174, 0, 1, NULL);
INSERT INTO change VALUES (182452225, CAST('/fleet/secret/backup-repository/535400232688' AS BLOB), CAST('{"at":1704110445,"by":"root@m1","data":"b18aba9bb90481fe2751d344cef022ee3174ceb67b1efc443ab9369d989614abb23a228f657b257d1edf733f79763f1a61953996a15b504a487c750121b378e5ce82c612bf989660d441f561cbe21874f8caba848e388daf1ea71b41f54eed52d9362c7cdff55d768cc8f31fb01f5b95a1ea10a0d69fd07dc50ae986ff2c9915bc531174149d73f263fe0fb825e4e1a53e4b77a4ac62fc301324f842bbed07630e51621a9dcb5c7ab56c9f2b26a8a214018106572a2b3c49ae4ede1706d4d66e1be0b7389a71c305ae30dea8ff8332a41338f5d0c7ce1a1eab803b27e0dd4ac299643152a2dd41232b2c6d60a92b4c192319adb7ec8a1bb4b17dcd845aec5375442fc2604d8d8d18e7100eeae9d176a7e81f66b9408f5c2961085936","key":"006592a94141a2ac"}' AS BLOB), 174, 0, 1, NULL);
INSERT INTO change VALUES (183500800, CAST('/fleet/unit/db.service' AS BLOB), CAST('{"at":1704110446,"byClaim":"root@m1","change":"created","desired":"launched","file":"29109aac8162ff0978a2a3609c14c673e0298b74","generation":175,"global":false}' AS BLOB), 175, 0, 1, NULL);
INSERT INTO change VALUES (183500801, CAST('/fleet/versions/db.service' AS BLOB), CAST('{"versions":[{"at":1704110446,"by":"root@m1","file":"29109aac8162ff0978a2a3609c14c673e0298b74"}]}' AS BLOB), 175, 0, 1, NULL);
INSERT INTO change VALUES (183500802, CAST('/fleet/file/29109aac8162ff0978a2a3609c14c673e0298b74' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity
StateDirectory=db
ExecStartPre=/bin/sh -c ''echo row >>%S/db/rows''

[X-Fleet]
Data=local
MachineMetadata=role=main
Backup=2099-01-01
' AS BLOB), 175, 0, 1, NULL);
INSERT INTO change VALUES (184549378, CAST('/fleet/placement/db.service' AS BLOB), CAST('{"generation":175,"home":"b3c20edbed8743f88b08008c2939877b","hostname":"m1","machine":"b3c20edbed8743f88b08008c2939877b","reason":"fewest units of the machines that fit"}' AS BLOB), 176, 0, 1, NULL);
INSERT INTO change VALUES (187695104, CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/db.service' AS BLOB), CAST('{"active":"active","generation":175,"hash":"29109aac8162ff0978a2a3609c14c673e0298b74","load":"loaded","since":1799514616,"state":"launched","sub":"running"}' AS BLOB), 179, 7951617694920631640, 1, NULL);
INSERT INTO change VALUES (189792256, CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/db.service' AS BLOB), CAST('{"data":451161607,"dataUse":"used","desired":"launched","file":"29109aac8162ff0978a2a3609c14c673e0298b74","generation":175}' AS BLOB), 176, 0, 2, 184549377);
INSERT INTO change VALUES (193986560, CAST('/fleet/transfer/979009ecab68' AS BLOB), CAST('{"at":1704110452,"by":"root@m1","machine":"b3c20edbed8743f88b08008c2939877b","notes":["Created the repository. Keep a copy of the secret backup-repository outside the cluster","db.service was paused for 0.2 s"],"parts":[{"id":451161607,"names":["state:db"],"unit":"db.service"}],"snapshots":[{"at":1704110452,"id":"b83bea51","origin":"e16511a3","unit":"db.service"}],"stage":"done","totalBytes":4096,"verb":"backup"}' AS BLOB), 182, 0, 3, 191889408);
INSERT INTO change VALUES (193986561, CAST('/fleet/data/db.service' AS BLOB), CAST('{"backup":"2099-01-01","backupDue":4070908800,"backupMade":1704110452,"backupTried":1704110452,"hostname":"m1","id":451161607,"machine":"b3c20edbed8743f88b08008c2939877b","names":["state:db"],"use":"used"}' AS BLOB), 176, 0, 4, 188743680);
INSERT INTO change VALUES (195035136, CAST('/fleet/history/batch/000000005' AS BLOB), CAST('{"atMs":1704110444072,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":156,"since":1799514614,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110444812,"desiredState":"launched","event":"state","generation":51,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":158,"since":1799514614,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110444859,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":50,"hash":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","name":"web@.service","revision":160}
{"atMs":1704110445559,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":170,"hash":"1cd9b473c030e2da54f31bf8903d7433ea9139e0","name":"app.container","revision":170}
{"atMs":1704110446049,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":175,"hash":"29109aac8162ff0978a2a3609c14c673e0298b74","name":"db.service","revision":175}
{"atMs":1704110446050,"event":"placed","hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"db.service","reason":"fewest units of the machines that fit","revision":176}
{"atMs":1704110446470,"desiredState":"launched","event":"state","generation":175,"hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"db.service","revision":179,"since":1799514616,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110452664,"by":"root@m1","change":"backup","event":"transfer","hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"db.service","revision":185}
' AS BLOB), 157, 0, 5, 192937984);
INSERT INTO change VALUES (195035137, CAST('/fleet/history/index/000000005' AS BLOB), CAST('{"bytes":1745,"firstMs":1704110444072,"lastMs":1704110452664,"names":"3000900101040900880019194cc00128"}' AS BLOB), 157, 0, 5, 192937985);
INSERT INTO change VALUES (195035138, CAST('/fleet/history/head' AS BLOB), CAST('{"atMs":1704110452664,"machines":2,"revision":185,"sinceMs":1704110402856}' AS BLOB), 5, 0, 28, 192937986);
INSERT INTO change VALUES (197132288, CAST('/fleet/token/da45cf578168' AS BLOB), CAST('{"by":"user:root","created":1704110453,"expires":1704196853,"hash":"c90ed6ba2a5c5d8a6d957622e1af03e6553270303da75d8c7a53e17e67ff31b6","kind":"person","name":"anna","role":"view","usedBy":"256f954751edce406065dd720e4d4d0e9b7d16d747c4a78da8e641133e4027e4"}' AS BLOB), 187, 0, 2, 196083712);
INSERT INTO change VALUES (197132289, CAST('/fleet/key/256f954751edce406065dd720e4d4d0e9b7d16d747c4a78da8e641133e4027e4' AS BLOB), CAST('{"by":"user:root","issued":1704110453,"kind":"person","name":"anna","role":"view"}' AS BLOB), 188, 0, 1, NULL);
INSERT INTO change VALUES (199229440, CAST('/fleet/token/aeef3f4b834e' AS BLOB), CAST('{"by":"user:root","created":1704110453,"expires":1704196853,"hash":"1e772d4d13f6139f482e9e00cd585045d71e2abb5018d4f49b7afb83057e1ed2","kind":"person","name":"bob","role":"view","usedBy":"6dc1d5f093cfff12a94040fc358bda3fedf1211862da7e61f6a8da2ac55f62dc"}' AS BLOB), 189, 0, 2, 198180864);
INSERT INTO change VALUES (200278016, CAST('/fleet/key/6dc1d5f093cfff12a94040fc358bda3fedf1211862da7e61f6a8da2ac55f62dc' AS BLOB), CAST('{"by":"user:root","issued":1704110454,"kind":"person","name":"bob","revoked":1704110454,"role":"view"}' AS BLOB), 190, 0, 2, 199229441);
INSERT INTO change VALUES (202375168, CAST('/fleet/token/773618c4c19d' AS BLOB), CAST('{"by":"user:root","created":1704110454,"expires":1704196854,"hash":"c64ed3875a3917a74ce0e120fc73c67871332425ae16f6d7588430c60bcbeebc","kind":"person","name":"ci","role":"deploy","sets":["shop"],"usedBy":"00dbf5745acbc54ab8c89d44bfe0db2151d4ce4a575bb044bcbc4450813cc3e4"}' AS BLOB), 192, 0, 2, 201326592);
INSERT INTO change VALUES (202375169, CAST('/fleet/key/00dbf5745acbc54ab8c89d44bfe0db2151d4ce4a575bb044bcbc4450813cc3e4' AS BLOB), CAST('{"by":"user:root","expires":1735646454,"issued":1704110454,"kind":"person","name":"ci","role":"deploy","sets":["shop"]}' AS BLOB), 193, 0, 1, NULL);
INSERT INTO change VALUES (203423744, CAST('/fleet/checkup/ask' AS BLOB), CAST('{"machine":"b3c20edbed8743f88b08008c2939877b"}' AS BLOB), 182, 0, 2, 190840833);
INSERT INTO change VALUES (204472320, CAST('/fleet/report/b3c20edbed8743f88b08008c2939877b/6e59d229ff746558' AS BLOB), CAST('{"address":"10.77.1.11","asked":194,"certificate":"/var/lib/fleet/pki/people-ca.pem","expires":4857710401,"hostname":"m1","known":15,"late":0,"store":"/var/lib/fleet/store.db","units":8,"unplaced":1,"unplacedUnits":["unplaced.service no machine has role=none (2 machines)"],"version":"2.4.0","view":true,"wallMs":1704110455057}' AS BLOB), 195, 7951617694920631640, 1, NULL);
INSERT INTO change VALUES (205520896, CAST('/fleet/report/68455f01836b49dcb884339a794e99e5/38c11f804e922e75' AS BLOB), CAST('{"address":"10.77.1.12","asked":194,"certificate":"/var/lib/fleet/pki/people-ca.pem","expires":4857710401,"hostname":"m2","late":0,"store":"https://10.77.1.11:2379","units":4,"version":"2.4.0","wallMs":1704110455091}' AS BLOB), 196, 4089584572563598965, 1, NULL);
INSERT INTO change VALUES (206569472, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"at":1704110456,"byClaim":"root@m1","desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":11,"global":false,"healthyMs":2000,"restart":11}' AS BLOB), 10, 0, 2, 10485768);
INSERT INTO change VALUES (207618048, CAST('/fleet/schedule/68455f01836b49dcb884339a794e99e5/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":11,"healthyMs":2000,"restart":11}' AS BLOB), 11, 0, 2, 11534344);
INSERT INTO change VALUES (207618049, CAST('/fleet/placement/worker.service' AS BLOB), CAST('{"generation":11,"hostname":"m2","machine":"68455f01836b49dcb884339a794e99e5"}' AS BLOB), 11, 0, 2, 11534345);
INSERT INTO change VALUES (208666624, CAST('/fleet/state/68455f01836b49dcb884339a794e99e5/worker.service' AS BLOB), CAST('{"active":"active","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","provisional":true,"since":1799514626,"state":"launched","sub":"running"}' AS BLOB), 17, 4089584572563598965, 2, 17825792);
INSERT INTO change VALUES (209715200, CAST('/fleet/history/batch/000000005' AS BLOB), CAST('{"atMs":1704110444072,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":156,"since":1799514614,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110444812,"desiredState":"launched","event":"state","generation":51,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":158,"since":1799514614,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110444859,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":50,"hash":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","name":"web@.service","revision":160}
{"atMs":1704110445559,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":170,"hash":"1cd9b473c030e2da54f31bf8903d7433ea9139e0","name":"app.container","revision":170}
{"atMs":1704110446049,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":175,"hash":"29109aac8162ff0978a2a3609c14c673e0298b74","name":"db.service","revision":175}
{"atMs":1704110446050,"event":"placed","hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"db.service","reason":"fewest units of the machines that fit","revision":176}
{"atMs":1704110446470,"desiredState":"launched","event":"state","generation":175,"hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"db.service","revision":179,"since":1799514616,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110452664,"by":"root@m1","change":"backup","event":"transfer","hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"db.service","revision":185}
{"atMs":1704110456012,"by":"root@m1","desiredState":"launched","event":"requested","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","restart":true,"revision":197}
{"atMs":1704110456131,"desiredState":"launched","event":"state","generation":11,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"worker.service","revision":199,"since":1799514626,"systemdActiveState":"active","systemdSubState":"running"}
' AS BLOB), 157, 0, 6, 195035136);
INSERT INTO change VALUES (209715201, CAST('/fleet/history/index/000000005' AS BLOB), CAST('{"bytes":2209,"firstMs":1704110444072,"lastMs":1704110456131,"names":"7000900101040900880019994cc00129"}' AS BLOB), 157, 0, 6, 195035137);
INSERT INTO change VALUES (209715202, CAST('/fleet/history/head' AS BLOB), CAST('{"atMs":1704110456131,"machines":2,"revision":199,"sinceMs":1704110402856}' AS BLOB), 5, 0, 29, 195035138);
INSERT INTO change VALUES (210763776, CAST('/fleet/state/68455f01836b49dcb884339a794e99e5/worker.service' AS BLOB), CAST('{"active":"active","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","since":1799514626,"state":"launched","sub":"running"}' AS BLOB), 17, 4089584572563598965, 3, 208666624);
INSERT INTO change VALUES (211812352, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"at":1704110456,"byClaim":"root@m1","desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":11,"global":false,"judged":true,"restart":11}' AS BLOB), 10, 0, 3, 206569472);
INSERT INTO change VALUES (211812353, CAST('/fleet/versions/worker.service' AS BLOB), CAST('{"judged":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","versions":[{"at":1704110406,"by":"root@m1","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1"}]}' AS BLOB), 10, 0, 2, 10485769);
INSERT INTO change VALUES (212860928, CAST('/fleet/history/batch/000000005' AS BLOB), CAST('{"atMs":1704110444072,"desiredState":"launched","event":"state","hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":156,"since":1799514614,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110444812,"desiredState":"launched","event":"state","generation":51,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"web@2.service","revision":158,"since":1799514614,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110444859,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":50,"hash":"d6fb061e7ae3e463affdf911f4a298ceed489d5a","name":"web@.service","revision":160}
{"atMs":1704110445559,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":170,"hash":"1cd9b473c030e2da54f31bf8903d7433ea9139e0","name":"app.container","revision":170}
{"atMs":1704110446049,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":175,"hash":"29109aac8162ff0978a2a3609c14c673e0298b74","name":"db.service","revision":175}
{"atMs":1704110446050,"event":"placed","hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"db.service","reason":"fewest units of the machines that fit","revision":176}
{"atMs":1704110446470,"desiredState":"launched","event":"state","generation":175,"hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"db.service","revision":179,"since":1799514616,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110452664,"by":"root@m1","change":"backup","event":"transfer","hostname":"m1","machineID":"b3c20edbed8743f88b08008c2939877b","name":"db.service","revision":185}
{"atMs":1704110456012,"by":"root@m1","desiredState":"launched","event":"requested","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","restart":true,"revision":197}
{"atMs":1704110456131,"desiredState":"launched","event":"state","generation":11,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"worker.service","revision":199,"since":1799514626,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110458130,"desiredState":"launched","event":"state","generation":11,"hostname":"m2","machineID":"68455f01836b49dcb884339a794e99e5","name":"worker.service","revision":201,"since":1799514626,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110458139,"event":"verdict","hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","revision":202}
' AS BLOB), 157, 0, 7, 209715200);
INSERT INTO change VALUES (212860929, CAST('/fleet/history/index/000000005' AS BLOB), CAST('{"bytes":2599,"firstMs":1704110444072,"lastMs":1704110458139,"names":"7000900101040900880019994cc00129"}' AS BLOB), 157, 0, 7, 209715201);
INSERT INTO change VALUES (212860930, CAST('/fleet/history/head' AS BLOB), CAST('{"atMs":1704110458139,"machines":2,"revision":202,"sinceMs":1704110402856}' AS BLOB), 5, 0, 30, 209715202);
INSERT INTO change VALUES (213909504, CAST('/fleet/cluster' AS BLOB), CAST('{"backup":{"at":1704110458,"copies":["68455f01836b49dcb884339a794e99e5"],"machine":"b3c20edbed8743f88b08008c2939877b"},"epoch":0}' AS BLOB), 204, 0, 1, NULL);
INSERT INTO change VALUES (214958080, CAST('/fleet/engine/leader' AS BLOB), NULL, 0, 0, 0, 3145728);
CREATE TABLE live ( key BLOB PRIMARY KEY, change INTEGER NOT NULL, created INTEGER NOT NULL, lease INTEGER NOT NULL, version INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO live VALUES (CAST('/fleet/checkup/ask' AS BLOB), 203423744, 182, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/cluster' AS BLOB), 213909504, 204, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/current/backup-repository' AS BLOB), 182452224, 174, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/current/word' AS BLOB), 74448896, 37, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/data/db.service' AS BLOB), 193986561, 176, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/domains/web@1.service' AS BLOB), 148897792, 47, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/domains/web@2.service' AS BLOB), 158334976, 47, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/endpoint/web/68455f01836b49dcb884339a794e99e5/web@1.service' AS BLOB), 156237825, 149, 4089584572563598965, 1);
INSERT INTO live VALUES (CAST('/fleet/endpoint/web/68455f01836b49dcb884339a794e99e5/web@2.service' AS BLOB), 165675009, 158, 4089584572563598965, 1);
INSERT INTO live VALUES (CAST('/fleet/file/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), 49283088, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/1cd9b473c030e2da54f31bf8903d7433ea9139e0' AS BLOB), 178257922, 170, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), 49283086, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/29109aac8162ff0978a2a3609c14c673e0298b74' AS BLOB), 183500802, 175, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/40542e3495e4e5a76faf6302dabb43a3be6978b5' AS BLOB), 10485773, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), 49283087, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/7276d6104dd1bbd1792ce9f6fda685ef7e600ee1' AS BLOB), 10485774, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/791949df29ef6c967f03350906ee9db02e5171df' AS BLOB), 49283089, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52' AS BLOB), 24117250, 10, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/file/a3e46654e5ab78c5d461a821c65f5611b0d7e01b' AS BLOB), 25165826, 24, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/a59d3ddd157130cb1eb013ab28282adc6824b79b' AS BLOB), 134217730, 103, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/file/c2453f22beac5ddc1ca74b8e9e817ae55138d183' AS BLOB), 96468994, 73, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/file/d593d15223d1b5bdd887a158a8b892ac12823cce' AS BLOB), 20971522, 20, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/d6fb061e7ae3e463affdf911f4a298ceed489d5a' AS BLOB), 167772162, 142, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/file/d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6' AS BLOB), 10485771, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/e157e2e201b61fc86446c907deb9c5cc462cdaf0' AS BLOB), 10485770, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/held/b3c20edbed8743f88b08008c2939877b/exclusive.service' AS BLOB), 12582913, 12, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000001' AS BLOB), 30408704, 5, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000002' AS BLOB), 60817408, 35, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000003' AS BLOB), 111149056, 61, 0, 8);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000004' AS BLOB), 161480704, 109, 0, 9);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000005' AS BLOB), 212860928, 157, 0, 7);
INSERT INTO live VALUES (CAST('/fleet/history/head' AS BLOB), 212860930, 5, 0, 30);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000001' AS BLOB), 30408705, 5, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000002' AS BLOB), 60817409, 35, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000003' AS BLOB), 111149057, 61, 0, 8);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000004' AS BLOB), 161480705, 109, 0, 9);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000005' AS BLOB), 212860929, 157, 0, 7);
INSERT INTO live VALUES (CAST('/fleet/hold/exclusive.service' AS BLOB), 12582912, 12, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/job/migrate.service' AS BLOB), 56623104, 52, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/job/tick.timer' AS BLOB), 53477376, 51, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/02cdf8a8edf590c044b845e1651c17fa4a1fa606' AS BLOB), 141557760, 135, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), 143654914, 42, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/0774cacea01a2672233aa23b034578b1a002afcb' AS BLOB), 45088768, 42, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/kept/08a9ef548990d79bfd20f6a7feea39787b6483f1' AS BLOB), 171966464, 164, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/1cd9b473c030e2da54f31bf8903d7433ea9139e0' AS BLOB), 174063616, 166, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), 143654912, 42, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/271ac93c44ac198d92e706c6d6f1d84aefcfa337' AS BLOB), 40894464, 39, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/495a53edd82061f3e21f934a77944d3ab28666f3' AS BLOB), 102760448, 97, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/kept/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), 143654913, 42, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/791949df29ef6c967f03350906ee9db02e5171df' AS BLOB), 96468995, 73, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/7bee8f3b184e1e141ff76efe369c3b8bfc50e64c' AS BLOB), 140509184, 134, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/996ca3044d08a3163cffc1c08c0cf5f65e31fb7c' AS BLOB), 41943040, 40, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/9bc33c94b09533fab2c353faa7643d9bebdc72ba' AS BLOB), 74448897, 71, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/a59d3ddd157130cb1eb013ab28282adc6824b79b' AS BLOB), 167772163, 142, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/c2453f22beac5ddc1ca74b8e9e817ae55138d183' AS BLOB), 134217731, 103, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/ce803e67232745968db7d0859c7e6c25cd1bea3d' AS BLOB), 72351744, 69, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/e136aea80e0e2a278f303b0e223d353c67df003c' AS BLOB), 144703488, 137, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/key/00dbf5745acbc54ab8c89d44bfe0db2151d4ce4a575bb044bcbc4450813cc3e4' AS BLOB), 202375169, 193, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/key/256f954751edce406065dd720e4d4d0e9b7d16d747c4a78da8e641133e4027e4' AS BLOB), 197132289, 188, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/key/38b91ec955e4bacbf300d940efeefbb8d6eef703610641dc7560517b04a7d826' AS BLOB), 7340032, 7, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/key/3bf03b64df7dfa652ad9f380834c5a6517940a5f5b28893f1b85417e5308ff95' AS BLOB), 4194304, 4, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/key/6dc1d5f093cfff12a94040fc358bda3fedf1211862da7e61f6a8da2ac55f62dc' AS BLOB), 200278016, 190, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/machine/68455f01836b49dcb884339a794e99e5' AS BLOB), 8388608, 8, 4089584572563598965, 1);
INSERT INTO live VALUES (CAST('/fleet/machine/b3c20edbed8743f88b08008c2939877b' AS BLOB), 2097152, 2, 7951617694920631640, 1);
INSERT INTO live VALUES (CAST('/fleet/metadata/68455f01836b49dcb884339a794e99e5' AS BLOB), 37748736, 36, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/db.service' AS BLOB), 184549378, 176, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/exclusive.service' AS BLOB), 11534337, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/loaded.service' AS BLOB), 22020097, 21, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/migrate.service' AS BLOB), 50331649, 48, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/plain.service' AS BLOB), 28311553, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/placement/tick.service' AS BLOB), 50331651, 48, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/tick.timer' AS BLOB), 50331657, 48, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/unplaced.service' AS BLOB), 26214400, 25, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/web@1.service' AS BLOB), 149946369, 48, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/placement/web@2.service' AS BLOB), 159383553, 48, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/placement/worker.service' AS BLOB), 207618049, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/release/box/1' AS BLOB), 175112193, 167, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/release/shop/1' AS BLOB), 46137345, 44, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/release/shop/2' AS BLOB), 103809025, 99, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/release/shop/3' AS BLOB), 145752065, 139, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/releases/box' AS BLOB), 181403649, 167, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/releases/shop' AS BLOB), 169869313, 44, 0, 16);
INSERT INTO live VALUES (CAST('/fleet/removed/9f05' AS BLOB), 33554432, 32, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/report/68455f01836b49dcb884339a794e99e5/38c11f804e922e75' AS BLOB), 205520896, 196, 4089584572563598965, 1);
INSERT INTO live VALUES (CAST('/fleet/report/b3c20edbed8743f88b08008c2939877b/6e59d229ff746558' AS BLOB), 204472320, 195, 7951617694920631640, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/68455f01836b49dcb884339a794e99e5/global.service' AS BLOB), 11534338, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/68455f01836b49dcb884339a794e99e5/web@1.service' AS BLOB), 149946368, 48, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/schedule/68455f01836b49dcb884339a794e99e5/web@2.service' AS BLOB), 159383552, 48, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/schedule/68455f01836b49dcb884339a794e99e5/worker.service' AS BLOB), 207618048, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/db.service' AS BLOB), 189792256, 176, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/exclusive.service' AS BLOB), 11534336, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/global.service' AS BLOB), 11534339, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/loaded.service' AS BLOB), 22020096, 21, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/migrate.service' AS BLOB), 50331648, 48, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/plain.service' AS BLOB), 28311552, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/tick.service' AS BLOB), 50331650, 48, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/b3c20edbed8743f88b08008c2939877b/tick.timer' AS BLOB), 50331656, 48, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/secret/backup-repository/535400232688' AS BLOB), 182452225, 174, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/secret/word/312082334394' AS BLOB), 74448898, 71, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/secret/word/904625439020' AS BLOB), 38797313, 37, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/set/box' AS BLOB), 180355072, 169, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/set/shop' AS BLOB), 168820736, 46, 0, 6);
INSERT INTO live VALUES (CAST('/fleet/started/web@1.service' AS BLOB), 157286400, 64, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/started/web@2.service' AS BLOB), 166723584, 66, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/state/68455f01836b49dcb884339a794e99e5/global.service' AS BLOB), 14680064, 14, 4089584572563598965, 1);
INSERT INTO live VALUES (CAST('/fleet/state/68455f01836b49dcb884339a794e99e5/web@1.service' AS BLOB), 156237824, 59, 4089584572563598965, 15);
INSERT INTO live VALUES (CAST('/fleet/state/68455f01836b49dcb884339a794e99e5/web@2.service' AS BLOB), 165675008, 60, 4089584572563598965, 13);
INSERT INTO live VALUES (CAST('/fleet/state/68455f01836b49dcb884339a794e99e5/worker.service' AS BLOB), 210763776, 17, 4089584572563598965, 3);
INSERT INTO live VALUES (CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/db.service' AS BLOB), 187695104, 179, 7951617694920631640, 1);
INSERT INTO live VALUES (CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/exclusive.service' AS BLOB), 16777216, 16, 7951617694920631640, 1);
INSERT INTO live VALUES (CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/global.service' AS BLOB), 18874368, 18, 7951617694920631640, 1);
INSERT INTO live VALUES (CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/loaded.service' AS BLOB), 23068672, 22, 7951617694920631640, 1);
INSERT INTO live VALUES (CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/migrate.service' AS BLOB), 57671680, 55, 7951617694920631640, 1);
INSERT INTO live VALUES (CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/plain.service' AS BLOB), 31457280, 19, 7951617694920631640, 3);
INSERT INTO live VALUES (CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/tick.service' AS BLOB), 52428800, 50, 7951617694920631640, 1);
INSERT INTO live VALUES (CAST('/fleet/state/b3c20edbed8743f88b08008c2939877b/tick.timer' AS BLOB), 57671681, 53, 7951617694920631640, 2);
INSERT INTO live VALUES (CAST('/fleet/token/773618c4c19d' AS BLOB), 202375168, 192, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/token/aeef3f4b834e' AS BLOB), 199229440, 189, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/token/cfad24cd4c12' AS BLOB), 6291456, 6, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/token/da45cf578168' AS BLOB), 197132288, 187, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/transfer/979009ecab68' AS BLOB), 193986560, 182, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/unit/app.container' AS BLOB), 178257920, 170, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/db.service' AS BLOB), 183500800, 175, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/exclusive.service' AS BLOB), 10485760, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/global.service' AS BLOB), 10485762, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/loaded.service' AS BLOB), 20971520, 20, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/migrate.service' AS BLOB), 49283074, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/plain.service' AS BLOB), 32505856, 10, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/unit/stored@.service' AS BLOB), 24117248, 23, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/tick.service' AS BLOB), 49283076, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/tick.timer' AS BLOB), 49283078, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/unplaced.service' AS BLOB), 25165824, 24, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/web@.service' AS BLOB), 167772160, 47, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/unit/web@1.service' AS BLOB), 148897793, 47, 0, 6);
INSERT INTO live VALUES (CAST('/fleet/unit/web@2.service' AS BLOB), 158334977, 47, 0, 6);
INSERT INTO live VALUES (CAST('/fleet/unit/worker.service' AS BLOB), 211812352, 10, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/update/1' AS BLOB), 73400320, 41, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/update/2' AS BLOB), 98566144, 70, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/update/3' AS BLOB), 142606336, 94, 0, 10);
INSERT INTO live VALUES (CAST('/fleet/update/4' AS BLOB), 169869312, 136, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/update/5' AS BLOB), 181403648, 165, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/versions/app.container' AS BLOB), 178257921, 170, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/db.service' AS BLOB), 183500801, 175, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/exclusive.service' AS BLOB), 10485761, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/global.service' AS BLOB), 10485763, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/loaded.service' AS BLOB), 20971521, 20, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/migrate.service' AS BLOB), 49283075, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/plain.service' AS BLOB), 32505857, 10, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/versions/stored@.service' AS BLOB), 24117249, 23, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/tick.service' AS BLOB), 49283077, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/tick.timer' AS BLOB), 49283079, 47, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/unplaced.service' AS BLOB), 25165825, 24, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/web@.service' AS BLOB), 167772161, 47, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/versions/web@1.service' AS BLOB), 148897794, 47, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/versions/web@2.service' AS BLOB), 158334978, 47, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/versions/worker.service' AS BLOB), 211812353, 10, 0, 2);
CREATE INDEX live_by_lease ON live (lease, key) WHERE lease <> 0;
CREATE TABLE lease (id INTEGER PRIMARY KEY, ttl_s INTEGER NOT NULL, left_us INTEGER);
INSERT INTO lease VALUES (4089584572563598965, 15, 11953015);
INSERT INTO lease VALUES (7951617694920631640, 15, 11947687);
CREATE TABLE setting (name TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO setting VALUES ('compacted', 196);
INSERT INTO setting VALUES ('identity', -6654224952438090963);
COMMIT;
