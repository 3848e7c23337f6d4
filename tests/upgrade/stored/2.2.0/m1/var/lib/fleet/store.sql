PRAGMA page_size = 4096;
PRAGMA auto_vacuum = 0;
PRAGMA application_id = 1718379877;
PRAGMA user_version = 2;
PRAGMA journal_mode = wal;
BEGIN;
CREATE TABLE change ( id INTEGER PRIMARY KEY, key BLOB NOT NULL, value BLOB, created INTEGER NOT NULL, lease INTEGER NOT NULL, version INTEGER NOT NULL, previous INTEGER);
INSERT INTO change VALUES (2097152, CAST('/fleet/machine/2dc332b489c2488aa2f2c4661abd39ed' AS BLOB), CAST('{"address":"10.77.1.11","api":"https://10.77.1.11:4443","authority":true,"bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","facts":{"arch":"x86-64","cores":"2","memory":"24101"},"hostname":"m1","level":3,"metadata":{"role":"main"},"quadlet":true,"store":true,"ttl":15,"version":"2.2.0"}' AS BLOB), 2, 8532292003720389995, 1, NULL);
INSERT INTO change VALUES (3145728, CAST('/fleet/engine/leader' AS BLOB), CAST('{"epoch":2,"machine":"2dc332b489c2488aa2f2c4661abd39ed"}' AS BLOB), 3, 8532292003720389995, 1, NULL);
INSERT INTO change VALUES (4194304, CAST('/fleet/key/3c5b982257f31bae3620bc9f6e640089238fe65399c1591592385757f478871a' AS BLOB), CAST('{"hostname":"m1","issued":1704110403,"kind":"machine","name":"2dc332b489c2488aa2f2c4661abd39ed"}' AS BLOB), 4, 0, 1, NULL);
INSERT INTO change VALUES (6291456, CAST('/fleet/token/502d4a668337' AS BLOB), CAST('{"by":"user:root","created":1704110404,"expires":1704196804,"hash":"3f90a16f7ca0c94635e1e8538d241932bf53ce20f0dc79554e72d34c68f46f6f","kind":"machine"}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (7340032, CAST('/fleet/key/5e98ece03044f7feeccf614151578b748433d255b1d0c7d7e65fe84b8d960f6d' AS BLOB), CAST('{"by":"user:root","hostname":"m2","issued":1704110405,"kind":"machine","name":"685ec91df32f4197a477ec1f26024146"}' AS BLOB), 7, 0, 1, NULL);
INSERT INTO change VALUES (8388608, CAST('/fleet/machine/685ec91df32f4197a477ec1f26024146' AS BLOB), CAST('{"address":"10.77.1.12","api":"https://10.77.1.12:4443","bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","facts":{"arch":"x86-64","cores":"2","memory":"24101"},"hostname":"m2","level":3,"metadata":{"role":"worker"},"quadlet":true,"ttl":15,"version":"2.2.0"}' AS BLOB), 8, 6723036364175417978, 1, NULL);
INSERT INTO change VALUES (10485760, CAST('/fleet/unit/exclusive.service' AS BLOB), CAST('{"at":1704110407,"byClaim":"root@m1","change":"created","desired":"launched","file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","generation":10,"global":false}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485761, CAST('/fleet/versions/exclusive.service' AS BLOB), CAST('{"versions":[{"at":1704110407,"by":"root@m1","file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0"}]}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485762, CAST('/fleet/unit/global.service' AS BLOB), CAST('{"at":1704110407,"byClaim":"root@m1","change":"created","desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":10,"global":true}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485763, CAST('/fleet/versions/global.service' AS BLOB), CAST('{"versions":[{"at":1704110407,"by":"root@m1","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6"}]}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485768, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"at":1704110407,"byClaim":"root@m1","change":"created","desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":10,"global":false}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485769, CAST('/fleet/versions/worker.service' AS BLOB), CAST('{"versions":[{"at":1704110407,"by":"root@m1","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1"}]}' AS BLOB), 10, 0, 1, NULL);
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
INSERT INTO change VALUES (11534336, CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/exclusive.service' AS BLOB), CAST('{"desired":"launched","exclusive":4,"file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534337, CAST('/fleet/placement/exclusive.service' AS BLOB), CAST('{"generation":10,"hostname":"m1","machine":"2dc332b489c2488aa2f2c4661abd39ed","reason":"fewest units of the machines that fit"}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534338, CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/global.service' AS BLOB), CAST('{"desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534339, CAST('/fleet/schedule/685ec91df32f4197a477ec1f26024146/global.service' AS BLOB), CAST('{"desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534344, CAST('/fleet/schedule/685ec91df32f4197a477ec1f26024146/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534345, CAST('/fleet/placement/worker.service' AS BLOB), CAST('{"generation":10,"hostname":"m2","machine":"685ec91df32f4197a477ec1f26024146","reason":"fewest units of the machines that fit"}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (12582912, CAST('/fleet/hold/exclusive.service' AS BLOB), CAST('{"machine":"2dc332b489c2488aa2f2c4661abd39ed","name":"m1","stop":4}' AS BLOB), 12, 0, 1, NULL);
INSERT INTO change VALUES (12582913, CAST('/fleet/held/2dc332b489c2488aa2f2c4661abd39ed/exclusive.service' AS BLOB), CAST('{"machine":"2dc332b489c2488aa2f2c4661abd39ed","name":"m1","stop":4}' AS BLOB), 12, 0, 1, NULL);
INSERT INTO change VALUES (13631488, CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/global.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","load":"loaded","since":1799516342,"state":"launched","sub":"running"}' AS BLOB), 13, 8532292003720389995, 1, NULL);
INSERT INTO change VALUES (15728640, CAST('/fleet/state/685ec91df32f4197a477ec1f26024146/global.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","load":"loaded","since":1799516343,"state":"launched","sub":"running"}' AS BLOB), 15, 6723036364175417978, 1, NULL);
INSERT INTO change VALUES (16777216, CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/exclusive.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","load":"loaded","since":1799516343,"state":"launched","sub":"running"}' AS BLOB), 16, 8532292003720389995, 1, NULL);
INSERT INTO change VALUES (18874368, CAST('/fleet/state/685ec91df32f4197a477ec1f26024146/worker.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","since":1799516343,"state":"launched","sub":"running"}' AS BLOB), 18, 6723036364175417978, 1, NULL);
INSERT INTO change VALUES (20971520, CAST('/fleet/unit/loaded.service' AS BLOB), CAST('{"at":1704110408,"byClaim":"root@m1","change":"created","desired":"loaded","file":"d593d15223d1b5bdd887a158a8b892ac12823cce","generation":20,"global":false}' AS BLOB), 20, 0, 1, NULL);
INSERT INTO change VALUES (20971521, CAST('/fleet/versions/loaded.service' AS BLOB), CAST('{"versions":[{"at":1704110408,"by":"root@m1","file":"d593d15223d1b5bdd887a158a8b892ac12823cce"}]}' AS BLOB), 20, 0, 1, NULL);
INSERT INTO change VALUES (20971522, CAST('/fleet/file/d593d15223d1b5bdd887a158a8b892ac12823cce' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 20, 0, 1, NULL);
INSERT INTO change VALUES (22020096, CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/loaded.service' AS BLOB), CAST('{"desired":"loaded","file":"d593d15223d1b5bdd887a158a8b892ac12823cce","generation":20}' AS BLOB), 21, 0, 1, NULL);
INSERT INTO change VALUES (22020097, CAST('/fleet/placement/loaded.service' AS BLOB), CAST('{"generation":20,"hostname":"m1","machine":"2dc332b489c2488aa2f2c4661abd39ed","reason":"fewest units of the machines that fit"}' AS BLOB), 21, 0, 1, NULL);
INSERT INTO change VALUES (23068672, CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/loaded.service' AS BLOB), CAST('{"active":"inactive","generation":20,"hash":"d593d15223d1b5bdd887a158a8b892ac12823cce","load":"loaded","since":1704110408,"state":"loaded","sub":"dead"}' AS BLOB), 22, 8532292003720389995, 1, NULL);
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
INSERT INTO change VALUES (28311552, CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/plain.service' AS BLOB), CAST('{"desired":"launched","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5","generation":11,"healthyMs":2000,"restart":11}' AS BLOB), 11, 0, 2, 11534342);
INSERT INTO change VALUES (28311553, CAST('/fleet/placement/plain.service' AS BLOB), CAST('{"generation":11,"hostname":"m1","machine":"2dc332b489c2488aa2f2c4661abd39ed"}' AS BLOB), 11, 0, 2, 11534343);
INSERT INTO change VALUES (30408704, CAST('/fleet/history/batch/000000001' AS BLOB), CAST('{"atMs":1704110403893,"event":"leader","hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","revision":3}
{"atMs":1704110406842,"change":"joined","event":"member","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","primaryIP":"10.77.1.12","revision":8}
{"atMs":1704110407911,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","name":"exclusive.service","revision":10}
{"atMs":1704110407911,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","name":"global.service","revision":10}
{"atMs":1704110407911,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52","name":"gone.service","revision":10}
{"atMs":1704110407911,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","name":"plain.service","revision":10}
{"atMs":1704110407911,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","revision":10}
{"atMs":1704110407912,"event":"placed","hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"exclusive.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110407912,"event":"placed","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"gone.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110407912,"event":"placed","hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"plain.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110407912,"event":"placed","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"worker.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110408060,"desiredState":"launched","event":"state","generation":10,"hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"global.service","revision":13,"since":1799516342,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110408060,"desiredState":"launched","event":"state","generation":10,"hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"plain.service","revision":14,"since":1799516343,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110408078,"desiredState":"launched","event":"state","generation":10,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"global.service","revision":15,"since":1799516343,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110408081,"desiredState":"launched","event":"state","generation":10,"hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"exclusive.service","revision":16,"since":1799516343,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110408089,"desiredState":"launched","event":"state","generation":10,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"gone.service","revision":17,"since":1799516343,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110408097,"desiredState":"launched","event":"state","generation":10,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"worker.service","revision":18,"since":1799516343,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110408224,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":20,"hash":"d593d15223d1b5bdd887a158a8b892ac12823cce","name":"loaded.service","revision":20}
{"atMs":1704110408224,"event":"placed","hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"loaded.service","reason":"fewest units of the machines that fit","revision":21}
{"atMs":1704110408255,"desiredState":"loaded","event":"state","generation":20,"hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"loaded.service","revision":22,"since":1704110408,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110408373,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":23,"hash":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52","name":"stored@.service","revision":23}
{"atMs":1704110408511,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":24,"hash":"a3e46654e5ab78c5d461a821c65f5611b0d7e01b","name":"unplaced.service","revision":24}
{"atMs":1704110408515,"event":"unplaced","name":"unplaced.service","revision":25,"why":"no machine has role=none (2 machines)"}
{"atMs":1704110408642,"by":"root@m1","desiredState":"launched","event":"requested","generation":11,"hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","name":"plain.service","restart":true,"revision":26}
{"atMs":1704110408718,"desiredState":"launched","event":"state","generation":11,"hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"plain.service","revision":28,"since":1799516343,"systemdActiveState":"active","systemdSubState":"running"}
' AS BLOB), 5, 0, 4, 19922944);
INSERT INTO change VALUES (30408705, CAST('/fleet/history/index/000000001' AS BLOB), CAST('{"bytes":5280,"firstMs":1704110403893,"lastMs":1704110408718,"names":"000888010206020000100885051800014900020108e0000c0000040300205008"}' AS BLOB), 5, 0, 4, 19922945);
INSERT INTO change VALUES (31457280, CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/plain.service' AS BLOB), CAST('{"active":"active","generation":11,"hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","load":"loaded","since":1799516343,"state":"launched","sub":"running"}' AS BLOB), 14, 8532292003720389995, 3, 29360128);
INSERT INTO change VALUES (32505856, CAST('/fleet/unit/plain.service' AS BLOB), CAST('{"at":1704110408,"byClaim":"root@m1","desired":"launched","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5","generation":11,"global":false,"judged":true,"restart":11}' AS BLOB), 10, 0, 3, 27262976);
INSERT INTO change VALUES (32505857, CAST('/fleet/versions/plain.service' AS BLOB), CAST('{"judged":"40542e3495e4e5a76faf6302dabb43a3be6978b5","versions":[{"at":1704110407,"by":"root@m1","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5"}]}' AS BLOB), 10, 0, 2, 10485767);
INSERT INTO change VALUES (33554432, CAST('/fleet/removed/9f05' AS BLOB), CAST('{"at":1704110410,"by":"root@m1"}' AS BLOB), 32, 0, 1, NULL);
INSERT INTO change VALUES (37748736, CAST('/fleet/metadata/685ec91df32f4197a477ec1f26024146' AS BLOB), CAST('{"rack":"7"}' AS BLOB), 36, 0, 1, NULL);
INSERT INTO change VALUES (38797313, CAST('/fleet/secret/word/984415795400' AS BLOB), CAST('{"at":1704110411,"by":"root@m1","data":"fc45aecc83c4355f82d528a434d1e0f739d305d1fea5a64415555268a252f572f2d724e560d089667a7fbefd2884c1eb1338fa78d3fb8f1fa3a8653c93505f92bf7c41310fc20cd5fa30ffcf548ab141ff62ff0e23ef5882e28035fdaffa5bd837c017a226943d597e9a0f063c02cc2e44bc1057f00165177fe05fc07b72c6551c99787e90e04ef4c17283e6b57cb262f9409c5086772639bf7c56396b3a6bec6b8b4a1f73e3a666b411a8b7004d608adfb0bdfbf819e6b6095069fa9081ebe1e1698f469aa71206444175c1b6d031a1c810011ecfa5d03a13603ad0b3e8624e324243b7caa9b709162d2f88f4e188842b36dfd7129543ebcb9fd0221c3defe5727dbfb443783ec5571b8ab95ca966101aa6c844786fca1ab1ede85f","key":"006592a9429c68be"}' AS BLOB), 37, 0, 1, NULL);
INSERT INTO change VALUES (41943043, CAST('/fleet/kept/4d5d0ea48186310978aa23b3a024b5fbd98dac8e' AS BLOB), CAST('[Service]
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
' AS BLOB), 40, 0, 1, NULL);
INSERT INTO change VALUES (42991617, CAST('/fleet/release/shop/1' AS BLOB), CAST('{"contents":[{"file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","units":["migrate.service"]},{"file":"681bfedd89901a47deb7f02909b6071bdd0c2854","units":["tick.service"]},{"file":"05770b09405f72e769fe5ad97d8abff9c19bef76","units":["tick.timer"]},{"file":"4d5d0ea48186310978aa23b3a024b5fbd98dac8e","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"],"units":["web@.service","web@1.service","web@2.service"]}]}' AS BLOB), 41, 0, 1, NULL);
INSERT INTO change VALUES (45088768, CAST('/fleet/kept/271ac93c44ac198d92e706c6d6f1d84aefcfa337' AS BLOB), CAST('first
' AS BLOB), 43, 0, 1, NULL);
INSERT INTO change VALUES (46137344, CAST('/fleet/unit/migrate.service' AS BLOB), CAST('{"at":1704110411,"byClaim":"root@m1","change":"created","desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","generation":44,"global":false}' AS BLOB), 44, 0, 1, NULL);
INSERT INTO change VALUES (46137345, CAST('/fleet/versions/migrate.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110411,"by":"root@m1","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b"}]}' AS BLOB), 44, 0, 1, NULL);
INSERT INTO change VALUES (46137346, CAST('/fleet/unit/tick.service' AS BLOB), CAST('{"at":1704110411,"byClaim":"root@m1","change":"created","desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","generation":44,"global":false}' AS BLOB), 44, 0, 1, NULL);
INSERT INTO change VALUES (46137347, CAST('/fleet/versions/tick.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110411,"by":"root@m1","file":"681bfedd89901a47deb7f02909b6071bdd0c2854"}]}' AS BLOB), 44, 0, 1, NULL);
INSERT INTO change VALUES (46137348, CAST('/fleet/unit/tick.timer' AS BLOB), CAST('{"at":1704110411,"byClaim":"root@m1","change":"created","desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","generation":44,"global":false}' AS BLOB), 44, 0, 1, NULL);
INSERT INTO change VALUES (46137349, CAST('/fleet/versions/tick.timer' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110411,"by":"root@m1","file":"05770b09405f72e769fe5ad97d8abff9c19bef76"}]}' AS BLOB), 44, 0, 1, NULL);
INSERT INTO change VALUES (46137356, CAST('/fleet/file/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), CAST('[Service]
ExecStart=/bin/touch /run/migrated
Type=oneshot

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 44, 0, 1, NULL);
INSERT INTO change VALUES (46137357, CAST('/fleet/file/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), CAST('[Service]
ExecStart=/bin/true
Type=oneshot

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 44, 0, 1, NULL);
INSERT INTO change VALUES (46137358, CAST('/fleet/file/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), CAST('[Timer]
OnCalendar=2099-01-01
Persistent=true

[X-Fleet]
MachineOf=tick.service
' AS BLOB), 44, 0, 1, NULL);
INSERT INTO change VALUES (46137359, CAST('/fleet/file/14a4703c134f8cd07e89e550eb0c1ae3d2633204' AS BLOB), CAST('[Service]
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
SecretVersion=word 984415795400
' AS BLOB), 44, 0, 1, NULL);
INSERT INTO change VALUES (47185920, CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/migrate.service' AS BLOB), CAST('{"desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","generation":44}' AS BLOB), 45, 0, 1, NULL);
INSERT INTO change VALUES (47185921, CAST('/fleet/placement/migrate.service' AS BLOB), CAST('{"generation":44,"hostname":"m1","machine":"2dc332b489c2488aa2f2c4661abd39ed","reason":"fewest units of the machines that fit"}' AS BLOB), 45, 0, 1, NULL);
INSERT INTO change VALUES (47185922, CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/tick.service' AS BLOB), CAST('{"desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","generation":44}' AS BLOB), 45, 0, 1, NULL);
INSERT INTO change VALUES (47185923, CAST('/fleet/placement/tick.service' AS BLOB), CAST('{"generation":44,"hostname":"m1","machine":"2dc332b489c2488aa2f2c4661abd39ed","reason":"it fits there together with the units that must run beside it"}' AS BLOB), 45, 0, 1, NULL);
INSERT INTO change VALUES (47185928, CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/tick.timer' AS BLOB), CAST('{"desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","generation":44}' AS BLOB), 45, 0, 1, NULL);
INSERT INTO change VALUES (47185929, CAST('/fleet/placement/tick.timer' AS BLOB), CAST('{"generation":44,"hostname":"m1","machine":"2dc332b489c2488aa2f2c4661abd39ed","reason":"it follows tick.service"}' AS BLOB), 45, 0, 1, NULL);
INSERT INTO change VALUES (48234496, CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/tick.service' AS BLOB), CAST('{"active":"inactive","generation":44,"hash":"681bfedd89901a47deb7f02909b6071bdd0c2854","load":"loaded","since":1704110412,"state":"loaded","sub":"dead"}' AS BLOB), 46, 8532292003720389995, 1, NULL);
INSERT INTO change VALUES (50331648, CAST('/fleet/job/tick.timer' AS BLOB), CAST('{"bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","generation":0,"last":1704110412008807,"machine":"2dc332b489c2488aa2f2c4661abd39ed","name":"m1","unfired":true}' AS BLOB), 48, 0, 1, NULL);
INSERT INTO change VALUES (51380224, CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/tick.timer' AS BLOB), CAST('{"active":"active","generation":44,"hash":"05770b09405f72e769fe5ad97d8abff9c19bef76","load":"loaded","nextRun":4070908800,"since":1799516347,"state":"launched","sub":"waiting"}' AS BLOB), 46, 8532292003720389995, 2, 48234497);
INSERT INTO change VALUES (53477376, CAST('/fleet/job/migrate.service' AS BLOB), CAST('{"bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","ended":true,"generation":44,"machine":"2dc332b489c2488aa2f2c4661abd39ed","name":"m1"}' AS BLOB), 47, 0, 2, 49283072);
INSERT INTO change VALUES (54525952, CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/migrate.service' AS BLOB), CAST('{"active":"inactive","generation":44,"hash":"235ef1048c751dd77a64fd6d5782ce6b0801609b","load":"loaded","result":"success","ended":1799516347,"runMs":40,"since":1799516347,"state":"launched","sub":"dead"}' AS BLOB), 52, 8532292003720389995, 1, NULL);
INSERT INTO change VALUES (59768832, CAST('/fleet/history/batch/000000002' AS BLOB), CAST('{"atMs":1704110410724,"desiredState":"launched","event":"state","generation":11,"hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"plain.service","revision":30,"since":1799516343,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110410744,"event":"verdict","hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","name":"plain.service","revision":31}
{"atMs":1704110410926,"by":"root@m1","event":"destroyed","name":"gone.service","revision":32}
{"atMs":1704110410931,"event":"unplaced","from":"685ec91df32f4197a477ec1f26024146","fromHostname":"m2","name":"gone.service","revision":34}
{"atMs":1704110410961,"event":"removed","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"gone.service","revision":35}
{"atMs":1704110411964,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":44,"hash":"235ef1048c751dd77a64fd6d5782ce6b0801609b","name":"migrate.service","revision":44}
{"atMs":1704110411964,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":44,"hash":"681bfedd89901a47deb7f02909b6071bdd0c2854","name":"tick.service","revision":44}
{"atMs":1704110411964,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":44,"hash":"05770b09405f72e769fe5ad97d8abff9c19bef76","name":"tick.timer","revision":44}
{"atMs":1704110411964,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":44,"hash":"14a4703c134f8cd07e89e550eb0c1ae3d2633204","name":"web@.service","revision":44}
{"atMs":1704110411964,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":44,"hash":"14a4703c134f8cd07e89e550eb0c1ae3d2633204","name":"web@1.service","revision":44}
{"atMs":1704110411964,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":44,"hash":"14a4703c134f8cd07e89e550eb0c1ae3d2633204","name":"web@2.service","revision":44}
{"atMs":1704110411971,"event":"placed","hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"migrate.service","reason":"fewest units of the machines that fit","revision":45}
{"atMs":1704110411971,"event":"placed","hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"tick.service","reason":"it fits there together with the units that must run beside it","revision":45}
{"atMs":1704110411971,"event":"placed","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","reason":"fewest instances of the machines that fit","revision":45}
{"atMs":1704110411971,"event":"placed","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","reason":"fewest instances of the machines that fit","revision":45}
{"atMs":1704110411971,"event":"placed","hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"tick.timer","reason":"it follows tick.service","revision":45}
{"atMs":1704110412015,"desiredState":"loaded","event":"state","generation":44,"hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"tick.service","revision":46,"since":1704110412,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110412015,"desiredState":"loaded","event":"state","hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"tick.timer","revision":46,"since":1704110412,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110412059,"desiredState":"launched","event":"state","generation":44,"hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"tick.timer","revision":49,"nextRun":4070908800,"since":1799516347,"systemdActiveState":"active","systemdSubState":"waiting"}
{"atMs":1704110412084,"desiredState":"loaded","event":"state","generation":44,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":50,"since":1704110412,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110412113,"event":"finished","generation":44,"hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"migrate.service","revision":51}
{"atMs":1704110412114,"desiredState":"launched","event":"state","generation":44,"hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"migrate.service","revision":52,"result":"success","ended":1799516347,"runMs":40,"since":1799516347,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110412121,"by":"root@m1","desiredState":"launched","event":"requested","generation":45,"hash":"14a4703c134f8cd07e89e550eb0c1ae3d2633204","name":"web@1.service","revision":53}
{"atMs":1704110412122,"by":"root@m1","desiredState":"launched","event":"requested","generation":45,"hash":"14a4703c134f8cd07e89e550eb0c1ae3d2633204","name":"web@2.service","revision":53}
{"atMs":1704110412553,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":55,"since":1704110412,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110412644,"desiredState":"launched","event":"state","generation":44,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":56,"since":1704110412,"systemdActiveState":"inactive","systemdSubState":"dead"}
' AS BLOB), 33, 0, 3, 39845888);
INSERT INTO change VALUES (59768833, CAST('/fleet/history/index/000000002' AS BLOB), CAST('{"bytes":5309,"firstMs":1704110410724,"lastMs":1704110412644,"names":"2008800102040800800000040c180170190002000040001c1100248158220048"}' AS BLOB), 33, 0, 3, 39845889);
INSERT INTO change VALUES (69206016, CAST('/fleet/current/word' AS BLOB), CAST('{"former":984415795400,"version":598929698756}' AS BLOB), 37, 0, 2, 38797312);
INSERT INTO change VALUES (69206017, CAST('/fleet/kept/9bc33c94b09533fab2c353faa7643d9bebdc72ba' AS BLOB), CAST('Some secrets have former versions.
' AS BLOB), 66, 0, 1, NULL);
INSERT INTO change VALUES (69206018, CAST('/fleet/secret/word/598929698756' AS BLOB), CAST('{"at":1704110414,"by":"root@m1","data":"4c415562074c0d38b683f222d308b98323a270cbc86030fa6c0d9dbefbe55923d9cf69bf574d3772ec9fd67f35d59d3029f9ca421effc2499dba1b0f6fd5e062b135ba228c9e270cc73646e6f7144b36ea841eb38d1638f4b08af1c8b93c842935d2dad9f9637d1a6b7d65107330f19b9078c18b968f2fa033fcfa8391121f736cc2893526df657a436ab4aa9f40ab51914861c83da2e56e8df1348d633da4b0db67995fa2e4765816f4ffdd18de17cea2456c12fbdc019a318d95486305a083875a953876616958c94d3d2715b453280b27f268cb738c2222d8daf15cbf7cbca4bb605eede2be3f3acddac535fcb298e2cff7d7efb33f983087eacd69b8639ac610ae8b34eb0a4628b5f365dbbed69cc86cf11163259c826f48d010","key":"006592a9429c68be"}' AS BLOB), 66, 0, 1, NULL);
INSERT INTO change VALUES (89128962, CAST('/fleet/file/8f2d71369019282cbbf284e141f1c7f6bc287a96' AS BLOB), CAST('[Service]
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
SecretVersion=word 598929698756
' AS BLOB), 67, 0, 3, 79691778);
INSERT INTO change VALUES (89128963, CAST('/fleet/kept/14a4703c134f8cd07e89e550eb0c1ae3d2633204' AS BLOB), CAST('[Service]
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
SecretVersion=word 984415795400
' AS BLOB), 67, 0, 3, 79691779);
INSERT INTO change VALUES (90177536, CAST('/fleet/kept/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), CAST('[Service]
ExecStart=/bin/touch /run/migrated
Type=oneshot

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 40, 0, 2, 41943040);
INSERT INTO change VALUES (90177537, CAST('/fleet/kept/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), CAST('[Service]
ExecStart=/bin/true
Type=oneshot

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 40, 0, 2, 41943041);
INSERT INTO change VALUES (90177538, CAST('/fleet/kept/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), CAST('[Timer]
OnCalendar=2099-01-01
Persistent=true

[X-Fleet]
MachineOf=tick.service
' AS BLOB), 40, 0, 2, 41943042);
INSERT INTO change VALUES (90177539, CAST('/fleet/kept/83015be571818cb7e5568d72a2db081ce0385294' AS BLOB), CAST('[Service]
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
' AS BLOB), 86, 0, 1, NULL);
INSERT INTO change VALUES (91226113, CAST('/fleet/release/shop/2' AS BLOB), CAST('{"contents":[{"file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","units":["migrate.service"]},{"file":"681bfedd89901a47deb7f02909b6071bdd0c2854","units":["tick.service"]},{"file":"05770b09405f72e769fe5ad97d8abff9c19bef76","units":["tick.timer"]},{"file":"83015be571818cb7e5568d72a2db081ce0385294","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"],"units":["web@.service","web@1.service","web@2.service"]}]}' AS BLOB), 87, 0, 1, NULL);
INSERT INTO change VALUES (94371840, CAST('/fleet/unit/web@1.service' AS BLOB), CAST('{"at":1704110422,"byClaim":"root@m1","change":"updated","desired":"launched","file":"070fdc403c74c996752b74631e079e38947912ec","generation":47,"global":false}' AS BLOB), 44, 0, 4, 70254592);
INSERT INTO change VALUES (94371841, CAST('/fleet/versions/web@1.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110422,"by":"root@m1","file":"070fdc403c74c996752b74631e079e38947912ec","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110414,"by":"root@m1","file":"8f2d71369019282cbbf284e141f1c7f6bc287a96","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110411,"by":"root@m1","file":"14a4703c134f8cd07e89e550eb0c1ae3d2633204","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 44, 0, 3, 70254593);
INSERT INTO change VALUES (95420416, CAST('/fleet/schedule/685ec91df32f4197a477ec1f26024146/web@1.service' AS BLOB), CAST('{"desired":"launched","file":"070fdc403c74c996752b74631e079e38947912ec","generation":47,"memory":16,"secrets":true,"waitFor":true}' AS BLOB), 45, 0, 4, 71303168);
INSERT INTO change VALUES (95420417, CAST('/fleet/placement/web@1.service' AS BLOB), CAST('{"generation":47,"hostname":"m2","machine":"685ec91df32f4197a477ec1f26024146"}' AS BLOB), 45, 0, 4, 71303169);
INSERT INTO change VALUES (98566144, CAST('/fleet/history/batch/000000003' AS BLOB), CAST('{"atMs":1704110413258,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":58,"since":1799516347,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110413259,"desiredState":"launched","event":"state","generation":44,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":58,"since":1799516347,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110413802,"desiredState":"launched","event":"state","generation":45,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":59,"since":1799516348,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110413812,"desiredState":"launched","event":"state","generation":45,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":60,"since":1799516348,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110414127,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":46,"hash":"8f2d71369019282cbbf284e141f1c7f6bc287a96","name":"web@1.service","revision":67}
{"atMs":1704110414229,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":69,"since":1799516348,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110414235,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":70,"since":1799516348,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110417746,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":72,"since":1799516352,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110418051,"desiredState":"launched","event":"state","generation":46,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":74,"since":1799516352,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110418081,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":46,"hash":"8f2d71369019282cbbf284e141f1c7f6bc287a96","name":"web@2.service","revision":76}
{"atMs":1704110418152,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":78,"since":1799516348,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110418153,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":79,"since":1799516348,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110421658,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":81,"since":1799516356,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110421991,"desiredState":"launched","event":"state","generation":46,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":83,"since":1799516356,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110422013,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":45,"hash":"8f2d71369019282cbbf284e141f1c7f6bc287a96","name":"web@.service","revision":85}
{"atMs":1704110422290,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":47,"hash":"070fdc403c74c996752b74631e079e38947912ec","name":"web@1.service","revision":90}
{"atMs":1704110422327,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":92,"since":1799516352,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110422329,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":93,"since":1799516352,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
' AS BLOB), 65, 0, 6, 85983232);
INSERT INTO change VALUES (98566145, CAST('/fleet/history/index/000000003' AS BLOB), CAST('{"bytes":4544,"firstMs":1704110413258,"lastMs":1704110422329,"names":"38008201000408108100000448000160"}' AS BLOB), 65, 0, 6, 85983233);
INSERT INTO change VALUES (102760448, CAST('/fleet/state/685ec91df32f4197a477ec1f26024146/web@1.service' AS BLOB), CAST('{"active":"active","endpoint":778585472327977,"generation":47,"hash":"070fdc403c74c996752b74631e079e38947912ec","load":"loaded","since":1799516361,"state":"launched","sub":"running"}' AS BLOB), 50, 6723036364175417978, 12, 99614720);
INSERT INTO change VALUES (102760449, CAST('/fleet/endpoint/web/685ec91df32f4197a477ec1f26024146/web@1.service' AS BLOB), CAST('{"address":"10.77.1.12","hostname":"m2","ports":[{"name":"http","port":8101}]}' AS BLOB), 98, 6723036364175417978, 1, NULL);
INSERT INTO change VALUES (103809024, CAST('/fleet/started/web@1.service' AS BLOB), CAST('{"files":["14a4703c134f8cd07e89e550eb0c1ae3d2633204","8f2d71369019282cbbf284e141f1c7f6bc287a96","070fdc403c74c996752b74631e079e38947912ec"]}' AS BLOB), 62, 0, 3, 78643200);
INSERT INTO change VALUES (105906176, CAST('/fleet/unit/web@2.service' AS BLOB), CAST('{"at":1704110426,"byClaim":"root@m1","change":"updated","desired":"launched","file":"070fdc403c74c996752b74631e079e38947912ec","generation":47,"global":false}' AS BLOB), 44, 0, 4, 79691776);
INSERT INTO change VALUES (105906177, CAST('/fleet/versions/web@2.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110426,"by":"root@m1","file":"070fdc403c74c996752b74631e079e38947912ec","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110418,"by":"root@m1","file":"8f2d71369019282cbbf284e141f1c7f6bc287a96","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110411,"by":"root@m1","file":"14a4703c134f8cd07e89e550eb0c1ae3d2633204","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 44, 0, 3, 79691777);
INSERT INTO change VALUES (106954752, CAST('/fleet/schedule/685ec91df32f4197a477ec1f26024146/web@2.service' AS BLOB), CAST('{"desired":"launched","file":"070fdc403c74c996752b74631e079e38947912ec","generation":47,"memory":16,"secrets":true,"waitFor":true}' AS BLOB), 45, 0, 4, 80740352);
INSERT INTO change VALUES (106954753, CAST('/fleet/placement/web@2.service' AS BLOB), CAST('{"generation":47,"hostname":"m2","machine":"685ec91df32f4197a477ec1f26024146"}' AS BLOB), 45, 0, 4, 80740353);
INSERT INTO change VALUES (112197632, CAST('/fleet/state/685ec91df32f4197a477ec1f26024146/web@2.service' AS BLOB), CAST('{"active":"active","endpoint":3338607661789905,"generation":47,"hash":"070fdc403c74c996752b74631e079e38947912ec","load":"loaded","since":1799516365,"state":"launched","sub":"running"}' AS BLOB), 55, 6723036364175417978, 11, 111149056);
INSERT INTO change VALUES (112197633, CAST('/fleet/endpoint/web/685ec91df32f4197a477ec1f26024146/web@2.service' AS BLOB), CAST('{"address":"10.77.1.12","hostname":"m2","ports":[{"name":"http","port":8102}]}' AS BLOB), 107, 6723036364175417978, 1, NULL);
INSERT INTO change VALUES (113246208, CAST('/fleet/kept/7bee8f3b184e1e141ff76efe369c3b8bfc50e64c' AS BLOB), CAST('second
' AS BLOB), 89, 0, 3, 104857600);
INSERT INTO change VALUES (114294784, CAST('/fleet/started/web@2.service' AS BLOB), CAST('{"files":["14a4703c134f8cd07e89e550eb0c1ae3d2633204","8f2d71369019282cbbf284e141f1c7f6bc287a96","070fdc403c74c996752b74631e079e38947912ec"]}' AS BLOB), 61, 0, 3, 88080384);
INSERT INTO change VALUES (115343360, CAST('/fleet/unit/web@.service' AS BLOB), CAST('{"at":1704110430,"byClaim":"root@m1","change":"updated","desired":"inactive","file":"070fdc403c74c996752b74631e079e38947912ec","generation":46,"global":false}' AS BLOB), 44, 0, 3, 89128960);
INSERT INTO change VALUES (115343361, CAST('/fleet/versions/web@.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110430,"by":"root@m1","file":"070fdc403c74c996752b74631e079e38947912ec","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110422,"by":"root@m1","file":"8f2d71369019282cbbf284e141f1c7f6bc287a96","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110411,"by":"root@m1","file":"14a4703c134f8cd07e89e550eb0c1ae3d2633204","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 44, 0, 3, 89128961);
INSERT INTO change VALUES (115343362, CAST('/fleet/file/070fdc403c74c996752b74631e079e38947912ec' AS BLOB), CAST('[Service]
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
SecretVersion=word 598929698756
' AS BLOB), 90, 0, 3, 105906178);
INSERT INTO change VALUES (115343363, CAST('/fleet/kept/8f2d71369019282cbbf284e141f1c7f6bc287a96' AS BLOB), CAST('[Service]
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
SecretVersion=word 598929698756
' AS BLOB), 90, 0, 3, 105906179);
INSERT INTO change VALUES (116391936, CAST('/fleet/set/shop' AS BLOB), CAST('{"at":1704110430,"by":"root@m1","changed":[{"former":"8f2d71369019282cbbf284e141f1c7f6bc287a96","unit":"web@.service"},{"former":"8f2d71369019282cbbf284e141f1c7f6bc287a96","unit":"web@1.service"},{"former":"8f2d71369019282cbbf284e141f1c7f6bc287a96","unit":"web@2.service"}],"release":2}' AS BLOB), 42, 0, 4, 92274688);
INSERT INTO change VALUES (117440512, CAST('/fleet/releases/shop' AS BLOB), CAST('{"at":1704110430,"outcome":"complete","releases":[{"at":1704110422,"by":"root@m1","number":2,"outcome":"complete"},{"at":1704110411,"by":"root@m1","number":1,"outcome":"complete"}],"serial":5,"to":2}' AS BLOB), 41, 0, 5, 101711872);
INSERT INTO change VALUES (119537664, CAST('/fleet/kept/4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391' AS BLOB), CAST('[Container]
Image=registry.test/app:1
' AS BLOB), 114, 0, 1, NULL);
INSERT INTO change VALUES (120586241, CAST('/fleet/release/box/1' AS BLOB), CAST('{"contents":[{"file":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","units":["app.container"]}]}' AS BLOB), 115, 0, 1, NULL);
INSERT INTO change VALUES (122683392, CAST('/fleet/unit/app.container' AS BLOB), CAST('{"at":1704110430,"byClaim":"root@m1","change":"created","desired":"inactive","file":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","generation":117,"global":false}' AS BLOB), 117, 0, 1, NULL);
INSERT INTO change VALUES (122683393, CAST('/fleet/versions/app.container' AS BLOB), CAST('{"set":"box","versions":[{"at":1704110430,"by":"root@m1","file":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391"}]}' AS BLOB), 117, 0, 1, NULL);
INSERT INTO change VALUES (122683394, CAST('/fleet/file/4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391' AS BLOB), CAST('[Container]
Image=registry.test/app:1
' AS BLOB), 117, 0, 1, NULL);
INSERT INTO change VALUES (123731968, CAST('/fleet/set/box' AS BLOB), CAST('{"at":1704110430,"by":"root@m1","created":["app.container"],"release":1}' AS BLOB), 116, 0, 2, 121634816);
INSERT INTO change VALUES (124780544, CAST('/fleet/releases/box' AS BLOB), CAST('{"at":1704110430,"outcome":"complete","releases":[{"at":1704110430,"by":"root@m1","number":1,"outcome":"complete"}],"serial":2,"to":1}' AS BLOB), 115, 0, 2, 120586240);
INSERT INTO change VALUES (125829120, CAST('/fleet/unit/db.service' AS BLOB), CAST('{"at":1704110430,"byClaim":"root@m1","change":"created","desired":"launched","file":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","generation":120,"global":false}' AS BLOB), 120, 0, 1, NULL);
INSERT INTO change VALUES (125829121, CAST('/fleet/versions/db.service' AS BLOB), CAST('{"versions":[{"at":1704110430,"by":"root@m1","file":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58"}]}' AS BLOB), 120, 0, 1, NULL);
INSERT INTO change VALUES (125829122, CAST('/fleet/file/d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity
StateDirectory=db
ExecStartPre=/bin/sh -c ''echo row >>%S/db/rows''

[X-Fleet]
Data=local
MachineMetadata=role=main
' AS BLOB), 120, 0, 1, NULL);
INSERT INTO change VALUES (126877696, CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/db.service' AS BLOB), CAST('{"desired":"launched","file":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","generation":120}' AS BLOB), 121, 0, 1, NULL);
INSERT INTO change VALUES (126877697, CAST('/fleet/placement/db.service' AS BLOB), CAST('{"generation":120,"home":"2dc332b489c2488aa2f2c4661abd39ed","hostname":"m1","machine":"2dc332b489c2488aa2f2c4661abd39ed","reason":"fewest units of the machines that fit"}' AS BLOB), 121, 0, 1, NULL);
INSERT INTO change VALUES (127926272, CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/db.service' AS BLOB), CAST('{"active":"active","generation":120,"hash":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","load":"loaded","since":1799516365,"state":"launched","sub":"running"}' AS BLOB), 122, 8532292003720389995, 1, NULL);
INSERT INTO change VALUES (130023424, CAST('/fleet/token/a50a6d3008d4' AS BLOB), CAST('{"by":"user:root","created":1704110430,"expires":1704196830,"hash":"4416cdd3efedd9c9da4f53e192b3169b63f931bb5b77d62df0e65e977af02245","kind":"person","name":"anna","role":"view","usedBy":"4b7a5906535c7b698fecc46b1b950c6148f1d6aa5fa1b47854bc05ce1481b456"}' AS BLOB), 123, 0, 2, 128974848);
INSERT INTO change VALUES (130023425, CAST('/fleet/key/4b7a5906535c7b698fecc46b1b950c6148f1d6aa5fa1b47854bc05ce1481b456' AS BLOB), CAST('{"by":"user:root","issued":1704110430,"kind":"person","name":"anna","role":"view"}' AS BLOB), 124, 0, 1, NULL);
INSERT INTO change VALUES (131072000, CAST('/fleet/history/batch/000000004' AS BLOB), CAST('{"atMs":1704110425837,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":95,"since":1799516360,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110426311,"desiredState":"launched","event":"state","generation":47,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":98,"since":1799516361,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110426338,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":47,"hash":"070fdc403c74c996752b74631e079e38947912ec","name":"web@2.service","revision":101}
{"atMs":1704110426379,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":103,"since":1799516356,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110426382,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":104,"since":1799516356,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110429892,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":106,"since":1799516364,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110430064,"desiredState":"launched","event":"state","generation":47,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":107,"since":1799516365,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110430081,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":46,"hash":"070fdc403c74c996752b74631e079e38947912ec","name":"web@.service","revision":110}
{"atMs":1704110430309,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":117,"hash":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","name":"app.container","revision":117}
{"atMs":1704110430409,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":120,"hash":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","name":"db.service","revision":120}
{"atMs":1704110430410,"event":"placed","hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"db.service","reason":"fewest units of the machines that fit","revision":121}
{"atMs":1704110430567,"desiredState":"launched","event":"state","generation":120,"hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"db.service","revision":122,"since":1799516365,"systemdActiveState":"active","systemdSubState":"running"}
' AS BLOB), 96, 0, 4, 118489088);
INSERT INTO change VALUES (131072001, CAST('/fleet/history/index/000000004' AS BLOB), CAST('{"bytes":2847,"firstMs":1704110425837,"lastMs":1704110430567,"names":"380082010204081089000d0d4ce00168"}' AS BLOB), 96, 0, 4, 118489089);
INSERT INTO change VALUES (131072002, CAST('/fleet/history/head' AS BLOB), CAST('{"atMs":1704110430567,"machines":2,"revision":124,"sinceMs":1704110403887}' AS BLOB), 5, 0, 17, 118489090);
INSERT INTO change VALUES (133169152, CAST('/fleet/token/9b02ea8c8455' AS BLOB), CAST('{"by":"user:root","created":1704110431,"expires":1704196831,"hash":"13abdf622addcc0a3ac6c5aa51a8ae942d39b00dd3e29bc15e202a4531da400d","kind":"person","name":"bob","role":"view","usedBy":"11a4c11e384a3212b1600f994a6edeb02e42e031f0065e53c688ac93953a4bae"}' AS BLOB), 126, 0, 2, 132120576);
INSERT INTO change VALUES (134217728, CAST('/fleet/key/11a4c11e384a3212b1600f994a6edeb02e42e031f0065e53c688ac93953a4bae' AS BLOB), CAST('{"by":"user:root","issued":1704110431,"kind":"person","name":"bob","revoked":1704110431,"role":"view"}' AS BLOB), 127, 0, 2, 133169153);
INSERT INTO change VALUES (135266304, CAST('/fleet/checkup/ask' AS BLOB), CAST('{"machine":"2dc332b489c2488aa2f2c4661abd39ed"}' AS BLOB), 129, 0, 1, NULL);
INSERT INTO change VALUES (136314880, CAST('/fleet/report/2dc332b489c2488aa2f2c4661abd39ed/7668ca5f11a8e56b' AS BLOB), CAST('{"address":"10.77.1.11","asked":129,"certificate":"/var/lib/fleet/pki/people-ca.pem","expires":4857710402,"hostname":"m1","known":15,"late":0,"store":"/var/lib/fleet/store.db","units":8,"unplaced":1,"unplacedUnits":["unplaced.service no machine has role=none (2 machines)"],"version":"2.2.0","view":true,"wallMs":1704110431574}' AS BLOB), 130, 8532292003720389995, 1, NULL);
INSERT INTO change VALUES (137363456, CAST('/fleet/report/685ec91df32f4197a477ec1f26024146/5d4d05f3fab5a27a' AS BLOB), CAST('{"address":"10.77.1.12","asked":129,"certificate":"/var/lib/fleet/pki/people-ca.pem","expires":4857710402,"hostname":"m2","late":0,"store":"https://10.77.1.11:2379","units":4,"version":"2.2.0","wallMs":1704110431590}' AS BLOB), 131, 6723036364175417978, 1, NULL);
INSERT INTO change VALUES (138412032, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"at":1704110432,"byClaim":"root@m1","desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":11,"global":false,"healthyMs":2000,"restart":11}' AS BLOB), 10, 0, 2, 10485768);
INSERT INTO change VALUES (139460608, CAST('/fleet/schedule/685ec91df32f4197a477ec1f26024146/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":11,"healthyMs":2000,"restart":11}' AS BLOB), 11, 0, 2, 11534344);
INSERT INTO change VALUES (139460609, CAST('/fleet/placement/worker.service' AS BLOB), CAST('{"generation":11,"hostname":"m2","machine":"685ec91df32f4197a477ec1f26024146"}' AS BLOB), 11, 0, 2, 11534345);
INSERT INTO change VALUES (140509184, CAST('/fleet/state/685ec91df32f4197a477ec1f26024146/worker.service' AS BLOB), CAST('{"active":"active","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","provisional":true,"since":1799516367,"state":"launched","sub":"running"}' AS BLOB), 18, 6723036364175417978, 2, 18874368);
INSERT INTO change VALUES (141557760, CAST('/fleet/history/batch/000000004' AS BLOB), CAST('{"atMs":1704110425837,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":95,"since":1799516360,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110426311,"desiredState":"launched","event":"state","generation":47,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":98,"since":1799516361,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110426338,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":47,"hash":"070fdc403c74c996752b74631e079e38947912ec","name":"web@2.service","revision":101}
{"atMs":1704110426379,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":103,"since":1799516356,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110426382,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":104,"since":1799516356,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110429892,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":106,"since":1799516364,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110430064,"desiredState":"launched","event":"state","generation":47,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":107,"since":1799516365,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110430081,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":46,"hash":"070fdc403c74c996752b74631e079e38947912ec","name":"web@.service","revision":110}
{"atMs":1704110430309,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":117,"hash":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","name":"app.container","revision":117}
{"atMs":1704110430409,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":120,"hash":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","name":"db.service","revision":120}
{"atMs":1704110430410,"event":"placed","hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"db.service","reason":"fewest units of the machines that fit","revision":121}
{"atMs":1704110430567,"desiredState":"launched","event":"state","generation":120,"hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"db.service","revision":122,"since":1799516365,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110432076,"by":"root@m1","desiredState":"launched","event":"requested","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","restart":true,"revision":132}
{"atMs":1704110432155,"desiredState":"launched","event":"state","generation":11,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"worker.service","revision":134,"since":1799516367,"systemdActiveState":"active","systemdSubState":"running"}
' AS BLOB), 96, 0, 5, 131072000);
INSERT INTO change VALUES (141557761, CAST('/fleet/history/index/000000004' AS BLOB), CAST('{"bytes":3311,"firstMs":1704110425837,"lastMs":1704110432155,"names":"2000800102040800800001840c800121580002000000001009000c0948600048"}' AS BLOB), 96, 0, 5, 131072001);
INSERT INTO change VALUES (141557762, CAST('/fleet/history/head' AS BLOB), CAST('{"atMs":1704110432155,"machines":2,"revision":134,"sinceMs":1704110403887}' AS BLOB), 5, 0, 18, 131072002);
INSERT INTO change VALUES (142606336, CAST('/fleet/state/685ec91df32f4197a477ec1f26024146/worker.service' AS BLOB), CAST('{"active":"active","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","since":1799516367,"state":"launched","sub":"running"}' AS BLOB), 18, 6723036364175417978, 3, 140509184);
INSERT INTO change VALUES (143654912, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"at":1704110432,"byClaim":"root@m1","desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":11,"global":false,"judged":true,"restart":11}' AS BLOB), 10, 0, 3, 138412032);
INSERT INTO change VALUES (143654913, CAST('/fleet/versions/worker.service' AS BLOB), CAST('{"judged":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","versions":[{"at":1704110407,"by":"root@m1","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1"}]}' AS BLOB), 10, 0, 2, 10485769);
INSERT INTO change VALUES (144703488, CAST('/fleet/cluster' AS BLOB), CAST('{"backup":{"at":1704110434,"copies":["685ec91df32f4197a477ec1f26024146"],"machine":"2dc332b489c2488aa2f2c4661abd39ed"},"epoch":0}' AS BLOB), 138, 0, 1, NULL);
INSERT INTO change VALUES (145752064, CAST('/fleet/history/batch/000000004' AS BLOB), CAST('{"atMs":1704110425837,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":95,"since":1799516360,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110426311,"desiredState":"launched","event":"state","generation":47,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@1.service","revision":98,"since":1799516361,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110426338,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":47,"hash":"070fdc403c74c996752b74631e079e38947912ec","name":"web@2.service","revision":101}
{"atMs":1704110426379,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":103,"since":1799516356,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110426382,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":104,"since":1799516356,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110429892,"desiredState":"launched","event":"state","hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":106,"since":1799516364,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110430064,"desiredState":"launched","event":"state","generation":47,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"web@2.service","revision":107,"since":1799516365,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110430081,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":46,"hash":"070fdc403c74c996752b74631e079e38947912ec","name":"web@.service","revision":110}
{"atMs":1704110430309,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":117,"hash":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","name":"app.container","revision":117}
{"atMs":1704110430409,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":120,"hash":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","name":"db.service","revision":120}
{"atMs":1704110430410,"event":"placed","hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"db.service","reason":"fewest units of the machines that fit","revision":121}
{"atMs":1704110430567,"desiredState":"launched","event":"state","generation":120,"hostname":"m1","machineID":"2dc332b489c2488aa2f2c4661abd39ed","name":"db.service","revision":122,"since":1799516365,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110432076,"by":"root@m1","desiredState":"launched","event":"requested","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","restart":true,"revision":132}
{"atMs":1704110432155,"desiredState":"launched","event":"state","generation":11,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"worker.service","revision":134,"since":1799516367,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110434162,"desiredState":"launched","event":"state","generation":11,"hostname":"m2","machineID":"685ec91df32f4197a477ec1f26024146","name":"worker.service","revision":136,"since":1799516367,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110434176,"event":"verdict","hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","revision":137}
' AS BLOB), 96, 0, 6, 141557760);
INSERT INTO change VALUES (145752065, CAST('/fleet/history/index/000000004' AS BLOB), CAST('{"bytes":3701,"firstMs":1704110425837,"lastMs":1704110434176,"names":"2000800102040800800001840c800121580002000000001009000c0948600048"}' AS BLOB), 96, 0, 6, 141557761);
INSERT INTO change VALUES (145752066, CAST('/fleet/history/head' AS BLOB), CAST('{"atMs":1704110434176,"machines":2,"revision":138,"sinceMs":1704110403887}' AS BLOB), 5, 0, 19, 141557762);
INSERT INTO change VALUES (146800640, CAST('/fleet/engine/leader' AS BLOB), NULL, 0, 0, 0, 3145728);
CREATE TABLE live ( key BLOB PRIMARY KEY, change INTEGER NOT NULL, created INTEGER NOT NULL, lease INTEGER NOT NULL, version INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO live VALUES (CAST('/fleet/checkup/ask' AS BLOB), 135266304, 129, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/cluster' AS BLOB), 144703488, 138, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/current/word' AS BLOB), 69206016, 37, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/endpoint/web/685ec91df32f4197a477ec1f26024146/web@1.service' AS BLOB), 102760449, 98, 6723036364175417978, 1);
INSERT INTO live VALUES (CAST('/fleet/endpoint/web/685ec91df32f4197a477ec1f26024146/web@2.service' AS BLOB), 112197633, 107, 6723036364175417978, 1);
INSERT INTO live VALUES (CAST('/fleet/file/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), 46137358, 44, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/070fdc403c74c996752b74631e079e38947912ec' AS BLOB), 115343362, 90, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/file/14a4703c134f8cd07e89e550eb0c1ae3d2633204' AS BLOB), 46137359, 44, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), 46137356, 44, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/40542e3495e4e5a76faf6302dabb43a3be6978b5' AS BLOB), 10485773, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391' AS BLOB), 122683394, 117, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), 46137357, 44, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/7276d6104dd1bbd1792ce9f6fda685ef7e600ee1' AS BLOB), 10485774, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52' AS BLOB), 24117250, 10, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/file/8f2d71369019282cbbf284e141f1c7f6bc287a96' AS BLOB), 89128962, 67, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/file/a3e46654e5ab78c5d461a821c65f5611b0d7e01b' AS BLOB), 25165826, 24, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58' AS BLOB), 125829122, 120, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/d593d15223d1b5bdd887a158a8b892ac12823cce' AS BLOB), 20971522, 20, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6' AS BLOB), 10485771, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/e157e2e201b61fc86446c907deb9c5cc462cdaf0' AS BLOB), 10485770, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/held/2dc332b489c2488aa2f2c4661abd39ed/exclusive.service' AS BLOB), 12582913, 12, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000001' AS BLOB), 30408704, 5, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000002' AS BLOB), 59768832, 33, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000003' AS BLOB), 98566144, 65, 0, 6);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000004' AS BLOB), 145752064, 96, 0, 6);
INSERT INTO live VALUES (CAST('/fleet/history/head' AS BLOB), 145752066, 5, 0, 19);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000001' AS BLOB), 30408705, 5, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000002' AS BLOB), 59768833, 33, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000003' AS BLOB), 98566145, 65, 0, 6);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000004' AS BLOB), 145752065, 96, 0, 6);
INSERT INTO live VALUES (CAST('/fleet/hold/exclusive.service' AS BLOB), 12582912, 12, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/job/migrate.service' AS BLOB), 53477376, 47, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/job/tick.timer' AS BLOB), 50331648, 48, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), 90177538, 40, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/kept/14a4703c134f8cd07e89e550eb0c1ae3d2633204' AS BLOB), 89128963, 67, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), 90177536, 40, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/kept/271ac93c44ac198d92e706c6d6f1d84aefcfa337' AS BLOB), 45088768, 43, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/4d5d0ea48186310978aa23b3a024b5fbd98dac8e' AS BLOB), 41943043, 40, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391' AS BLOB), 119537664, 114, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), 90177537, 40, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/kept/7bee8f3b184e1e141ff76efe369c3b8bfc50e64c' AS BLOB), 113246208, 89, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/83015be571818cb7e5568d72a2db081ce0385294' AS BLOB), 90177539, 86, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/8f2d71369019282cbbf284e141f1c7f6bc287a96' AS BLOB), 115343363, 90, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/9bc33c94b09533fab2c353faa7643d9bebdc72ba' AS BLOB), 69206017, 66, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/key/11a4c11e384a3212b1600f994a6edeb02e42e031f0065e53c688ac93953a4bae' AS BLOB), 134217728, 127, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/key/3c5b982257f31bae3620bc9f6e640089238fe65399c1591592385757f478871a' AS BLOB), 4194304, 4, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/key/4b7a5906535c7b698fecc46b1b950c6148f1d6aa5fa1b47854bc05ce1481b456' AS BLOB), 130023425, 124, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/key/5e98ece03044f7feeccf614151578b748433d255b1d0c7d7e65fe84b8d960f6d' AS BLOB), 7340032, 7, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/machine/2dc332b489c2488aa2f2c4661abd39ed' AS BLOB), 2097152, 2, 8532292003720389995, 1);
INSERT INTO live VALUES (CAST('/fleet/machine/685ec91df32f4197a477ec1f26024146' AS BLOB), 8388608, 8, 6723036364175417978, 1);
INSERT INTO live VALUES (CAST('/fleet/metadata/685ec91df32f4197a477ec1f26024146' AS BLOB), 37748736, 36, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/db.service' AS BLOB), 126877697, 121, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/exclusive.service' AS BLOB), 11534337, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/loaded.service' AS BLOB), 22020097, 21, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/migrate.service' AS BLOB), 47185921, 45, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/plain.service' AS BLOB), 28311553, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/placement/tick.service' AS BLOB), 47185923, 45, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/tick.timer' AS BLOB), 47185929, 45, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/unplaced.service' AS BLOB), 26214400, 25, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/web@1.service' AS BLOB), 95420417, 45, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/placement/web@2.service' AS BLOB), 106954753, 45, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/placement/worker.service' AS BLOB), 139460609, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/release/box/1' AS BLOB), 120586241, 115, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/release/shop/1' AS BLOB), 42991617, 41, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/release/shop/2' AS BLOB), 91226113, 87, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/releases/box' AS BLOB), 124780544, 115, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/releases/shop' AS BLOB), 117440512, 41, 0, 5);
INSERT INTO live VALUES (CAST('/fleet/removed/9f05' AS BLOB), 33554432, 32, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/report/2dc332b489c2488aa2f2c4661abd39ed/7668ca5f11a8e56b' AS BLOB), 136314880, 130, 8532292003720389995, 1);
INSERT INTO live VALUES (CAST('/fleet/report/685ec91df32f4197a477ec1f26024146/5d4d05f3fab5a27a' AS BLOB), 137363456, 131, 6723036364175417978, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/db.service' AS BLOB), 126877696, 121, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/exclusive.service' AS BLOB), 11534336, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/global.service' AS BLOB), 11534338, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/loaded.service' AS BLOB), 22020096, 21, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/migrate.service' AS BLOB), 47185920, 45, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/plain.service' AS BLOB), 28311552, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/tick.service' AS BLOB), 47185922, 45, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/2dc332b489c2488aa2f2c4661abd39ed/tick.timer' AS BLOB), 47185928, 45, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/685ec91df32f4197a477ec1f26024146/global.service' AS BLOB), 11534339, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/685ec91df32f4197a477ec1f26024146/web@1.service' AS BLOB), 95420416, 45, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/schedule/685ec91df32f4197a477ec1f26024146/web@2.service' AS BLOB), 106954752, 45, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/schedule/685ec91df32f4197a477ec1f26024146/worker.service' AS BLOB), 139460608, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/secret/word/598929698756' AS BLOB), 69206018, 66, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/secret/word/984415795400' AS BLOB), 38797313, 37, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/set/box' AS BLOB), 123731968, 116, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/set/shop' AS BLOB), 116391936, 42, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/started/web@1.service' AS BLOB), 103809024, 62, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/started/web@2.service' AS BLOB), 114294784, 61, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/db.service' AS BLOB), 127926272, 122, 8532292003720389995, 1);
INSERT INTO live VALUES (CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/exclusive.service' AS BLOB), 16777216, 16, 8532292003720389995, 1);
INSERT INTO live VALUES (CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/global.service' AS BLOB), 13631488, 13, 8532292003720389995, 1);
INSERT INTO live VALUES (CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/loaded.service' AS BLOB), 23068672, 22, 8532292003720389995, 1);
INSERT INTO live VALUES (CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/migrate.service' AS BLOB), 54525952, 52, 8532292003720389995, 1);
INSERT INTO live VALUES (CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/plain.service' AS BLOB), 31457280, 14, 8532292003720389995, 3);
INSERT INTO live VALUES (CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/tick.service' AS BLOB), 48234496, 46, 8532292003720389995, 1);
INSERT INTO live VALUES (CAST('/fleet/state/2dc332b489c2488aa2f2c4661abd39ed/tick.timer' AS BLOB), 51380224, 46, 8532292003720389995, 2);
INSERT INTO live VALUES (CAST('/fleet/state/685ec91df32f4197a477ec1f26024146/global.service' AS BLOB), 15728640, 15, 6723036364175417978, 1);
INSERT INTO live VALUES (CAST('/fleet/state/685ec91df32f4197a477ec1f26024146/web@1.service' AS BLOB), 102760448, 50, 6723036364175417978, 12);
INSERT INTO live VALUES (CAST('/fleet/state/685ec91df32f4197a477ec1f26024146/web@2.service' AS BLOB), 112197632, 55, 6723036364175417978, 11);
INSERT INTO live VALUES (CAST('/fleet/state/685ec91df32f4197a477ec1f26024146/worker.service' AS BLOB), 142606336, 18, 6723036364175417978, 3);
INSERT INTO live VALUES (CAST('/fleet/token/502d4a668337' AS BLOB), 6291456, 6, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/token/9b02ea8c8455' AS BLOB), 133169152, 126, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/token/a50a6d3008d4' AS BLOB), 130023424, 123, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/unit/app.container' AS BLOB), 122683392, 117, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/db.service' AS BLOB), 125829120, 120, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/exclusive.service' AS BLOB), 10485760, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/global.service' AS BLOB), 10485762, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/loaded.service' AS BLOB), 20971520, 20, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/migrate.service' AS BLOB), 46137344, 44, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/plain.service' AS BLOB), 32505856, 10, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/unit/stored@.service' AS BLOB), 24117248, 23, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/tick.service' AS BLOB), 46137346, 44, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/tick.timer' AS BLOB), 46137348, 44, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/unplaced.service' AS BLOB), 25165824, 24, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/web@.service' AS BLOB), 115343360, 44, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/unit/web@1.service' AS BLOB), 94371840, 44, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/unit/web@2.service' AS BLOB), 105906176, 44, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/unit/worker.service' AS BLOB), 143654912, 10, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/versions/app.container' AS BLOB), 122683393, 117, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/db.service' AS BLOB), 125829121, 120, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/exclusive.service' AS BLOB), 10485761, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/global.service' AS BLOB), 10485763, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/loaded.service' AS BLOB), 20971521, 20, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/migrate.service' AS BLOB), 46137345, 44, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/plain.service' AS BLOB), 32505857, 10, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/versions/stored@.service' AS BLOB), 24117249, 23, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/tick.service' AS BLOB), 46137347, 44, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/tick.timer' AS BLOB), 46137349, 44, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/unplaced.service' AS BLOB), 25165825, 24, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/web@.service' AS BLOB), 115343361, 44, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/versions/web@1.service' AS BLOB), 94371841, 44, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/versions/web@2.service' AS BLOB), 105906177, 44, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/versions/worker.service' AS BLOB), 143654913, 10, 0, 2);
CREATE INDEX live_by_lease ON live (lease, key) WHERE lease <> 0;
CREATE TABLE lease (id INTEGER PRIMARY KEY, ttl_s INTEGER NOT NULL, left_us INTEGER);
INSERT INTO lease VALUES (6723036364175417978, 15, 13818555);
INSERT INTO lease VALUES (8532292003720389995, 15, 13808822);
CREATE TABLE setting (name TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO setting VALUES ('compacted', 131);
INSERT INTO setting VALUES ('identity', -3607398231560591890);
COMMIT;
