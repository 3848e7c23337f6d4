PRAGMA page_size = 4096;
PRAGMA auto_vacuum = 0;
PRAGMA application_id = 1718379877;
PRAGMA user_version = 2;
PRAGMA journal_mode = wal;
BEGIN;
CREATE TABLE change ( id INTEGER PRIMARY KEY, key BLOB NOT NULL, value BLOB, created INTEGER NOT NULL, lease INTEGER NOT NULL, version INTEGER NOT NULL, previous INTEGER);
INSERT INTO change VALUES (2097152, CAST('/fleet/machine/f10248444ce849acabbe13c490b033cd' AS BLOB), CAST('{"address":"10.77.1.11","api":"https://10.77.1.11:4443","authority":true,"bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","facts":{"arch":"x86-64","cores":"2","memory":"24101"},"hostname":"m1","level":2,"metadata":{"role":"main"},"quadlet":true,"store":true,"ttl":15,"version":"2.1.0"}' AS BLOB), 2, 3734213032027052393, 1, NULL);
INSERT INTO change VALUES (3145728, CAST('/fleet/engine/leader' AS BLOB), CAST('{"epoch":2,"machine":"f10248444ce849acabbe13c490b033cd"}' AS BLOB), 3, 3734213032027052393, 1, NULL);
INSERT INTO change VALUES (4194304, CAST('/fleet/key/a6dc708867f42d31743aa66b528d789fb6d93f3b6f99a94c4f1c832c6cfff879' AS BLOB), CAST('{"hostname":"m1","issued":1704110407,"kind":"machine","name":"f10248444ce849acabbe13c490b033cd"}' AS BLOB), 4, 0, 1, NULL);
INSERT INTO change VALUES (6291456, CAST('/fleet/token/b9f21cc4c52f' AS BLOB), CAST('{"by":"user:root","created":1704110408,"expires":1704196808,"hash":"f8cce9357c1f510458d85584c5785e896032bb8e8513caf03af7920128baaf23","kind":"machine"}' AS BLOB), 6, 0, 1, NULL);
INSERT INTO change VALUES (7340032, CAST('/fleet/key/611ba109e3d8a2fed011b76ffdb1396a39533bca2f55bd83075c097b96ad8ffb' AS BLOB), CAST('{"by":"user:root","hostname":"m2","issued":1704110410,"kind":"machine","name":"f01e86c70a8340b5ba50686b966f7c91"}' AS BLOB), 7, 0, 1, NULL);
INSERT INTO change VALUES (8388608, CAST('/fleet/machine/f01e86c70a8340b5ba50686b966f7c91' AS BLOB), CAST('{"address":"10.77.1.12","api":"https://10.77.1.12:4443","bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","facts":{"arch":"x86-64","cores":"2","memory":"24101"},"hostname":"m2","level":2,"metadata":{"role":"worker"},"quadlet":true,"ttl":15,"version":"2.1.0"}' AS BLOB), 8, 2652901099671031884, 1, NULL);
INSERT INTO change VALUES (10485760, CAST('/fleet/unit/exclusive.service' AS BLOB), CAST('{"at":1704110414,"byClaim":"root@m1","change":"created","desired":"launched","file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","generation":10,"global":false}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485761, CAST('/fleet/versions/exclusive.service' AS BLOB), CAST('{"versions":[{"at":1704110414,"by":"root@m1","file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0"}]}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485762, CAST('/fleet/unit/global.service' AS BLOB), CAST('{"at":1704110414,"byClaim":"root@m1","change":"created","desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":10,"global":true}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485763, CAST('/fleet/versions/global.service' AS BLOB), CAST('{"versions":[{"at":1704110414,"by":"root@m1","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6"}]}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485768, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"at":1704110414,"byClaim":"root@m1","change":"created","desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":10,"global":false}' AS BLOB), 10, 0, 1, NULL);
INSERT INTO change VALUES (10485769, CAST('/fleet/versions/worker.service' AS BLOB), CAST('{"versions":[{"at":1704110414,"by":"root@m1","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1"}]}' AS BLOB), 10, 0, 1, NULL);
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
INSERT INTO change VALUES (11534336, CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/exclusive.service' AS BLOB), CAST('{"desired":"launched","exclusive":4,"file":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534337, CAST('/fleet/placement/exclusive.service' AS BLOB), CAST('{"generation":10,"hostname":"m1","machine":"f10248444ce849acabbe13c490b033cd","reason":"fewest units of the machines that fit"}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534338, CAST('/fleet/schedule/f01e86c70a8340b5ba50686b966f7c91/global.service' AS BLOB), CAST('{"desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534339, CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/global.service' AS BLOB), CAST('{"desired":"launched","file":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534344, CAST('/fleet/schedule/f01e86c70a8340b5ba50686b966f7c91/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":10}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (11534345, CAST('/fleet/placement/worker.service' AS BLOB), CAST('{"generation":10,"hostname":"m2","machine":"f01e86c70a8340b5ba50686b966f7c91","reason":"fewest units of the machines that fit"}' AS BLOB), 11, 0, 1, NULL);
INSERT INTO change VALUES (12582912, CAST('/fleet/hold/exclusive.service' AS BLOB), CAST('{"machine":"f10248444ce849acabbe13c490b033cd","name":"m1","stop":4}' AS BLOB), 12, 0, 1, NULL);
INSERT INTO change VALUES (12582913, CAST('/fleet/held/f10248444ce849acabbe13c490b033cd/exclusive.service' AS BLOB), CAST('{"machine":"f10248444ce849acabbe13c490b033cd","name":"m1","stop":4}' AS BLOB), 12, 0, 1, NULL);
INSERT INTO change VALUES (13631488, CAST('/fleet/state/f01e86c70a8340b5ba50686b966f7c91/global.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","load":"loaded","since":1799515552,"state":"launched","sub":"running"}' AS BLOB), 13, 2652901099671031884, 1, NULL);
INSERT INTO change VALUES (15728640, CAST('/fleet/state/f01e86c70a8340b5ba50686b966f7c91/worker.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","since":1799515552,"state":"launched","sub":"running"}' AS BLOB), 15, 2652901099671031884, 1, NULL);
INSERT INTO change VALUES (16777216, CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/global.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","load":"loaded","since":1799515552,"state":"launched","sub":"running"}' AS BLOB), 16, 3734213032027052393, 1, NULL);
INSERT INTO change VALUES (19922944, CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/exclusive.service' AS BLOB), CAST('{"active":"active","generation":10,"hash":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","load":"loaded","since":1799515552,"state":"launched","sub":"running"}' AS BLOB), 19, 3734213032027052393, 1, NULL);
INSERT INTO change VALUES (20971520, CAST('/fleet/unit/loaded.service' AS BLOB), CAST('{"at":1704110414,"byClaim":"root@m1","change":"created","desired":"loaded","file":"d593d15223d1b5bdd887a158a8b892ac12823cce","generation":20,"global":false}' AS BLOB), 20, 0, 1, NULL);
INSERT INTO change VALUES (20971521, CAST('/fleet/versions/loaded.service' AS BLOB), CAST('{"versions":[{"at":1704110414,"by":"root@m1","file":"d593d15223d1b5bdd887a158a8b892ac12823cce"}]}' AS BLOB), 20, 0, 1, NULL);
INSERT INTO change VALUES (20971522, CAST('/fleet/file/d593d15223d1b5bdd887a158a8b892ac12823cce' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 20, 0, 1, NULL);
INSERT INTO change VALUES (22020096, CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/loaded.service' AS BLOB), CAST('{"desired":"loaded","file":"d593d15223d1b5bdd887a158a8b892ac12823cce","generation":20}' AS BLOB), 21, 0, 1, NULL);
INSERT INTO change VALUES (22020097, CAST('/fleet/placement/loaded.service' AS BLOB), CAST('{"generation":20,"hostname":"m1","machine":"f10248444ce849acabbe13c490b033cd","reason":"fewest units of the machines that fit"}' AS BLOB), 21, 0, 1, NULL);
INSERT INTO change VALUES (23068672, CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/loaded.service' AS BLOB), CAST('{"active":"inactive","generation":20,"hash":"d593d15223d1b5bdd887a158a8b892ac12823cce","load":"loaded","since":1704110414,"state":"loaded","sub":"dead"}' AS BLOB), 22, 3734213032027052393, 1, NULL);
INSERT INTO change VALUES (24117248, CAST('/fleet/unit/stored@.service' AS BLOB), CAST('{"at":1704110414,"byClaim":"root@m1","change":"created","desired":"inactive","file":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52","generation":23,"global":false}' AS BLOB), 23, 0, 1, NULL);
INSERT INTO change VALUES (24117249, CAST('/fleet/versions/stored@.service' AS BLOB), CAST('{"versions":[{"at":1704110414,"by":"root@m1","file":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52"}]}' AS BLOB), 23, 0, 1, NULL);
INSERT INTO change VALUES (24117250, CAST('/fleet/file/8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity
' AS BLOB), 10, 0, 2, 10485772);
INSERT INTO change VALUES (25165824, CAST('/fleet/unit/unplaced.service' AS BLOB), CAST('{"at":1704110415,"byClaim":"root@m1","change":"created","desired":"launched","file":"a3e46654e5ab78c5d461a821c65f5611b0d7e01b","generation":24,"global":false}' AS BLOB), 24, 0, 1, NULL);
INSERT INTO change VALUES (25165825, CAST('/fleet/versions/unplaced.service' AS BLOB), CAST('{"versions":[{"at":1704110415,"by":"root@m1","file":"a3e46654e5ab78c5d461a821c65f5611b0d7e01b"}]}' AS BLOB), 24, 0, 1, NULL);
INSERT INTO change VALUES (25165826, CAST('/fleet/file/a3e46654e5ab78c5d461a821c65f5611b0d7e01b' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity

[X-Fleet]
MachineMetadata=role=none
' AS BLOB), 24, 0, 1, NULL);
INSERT INTO change VALUES (26214400, CAST('/fleet/placement/unplaced.service' AS BLOB), CAST('{"generation":24,"why":"no machine has role=none (2 machines)"}' AS BLOB), 25, 0, 1, NULL);
INSERT INTO change VALUES (28311552, CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/plain.service' AS BLOB), CAST('{"desired":"launched","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5","generation":11,"healthyMs":2000,"restart":11}' AS BLOB), 11, 0, 2, 11534342);
INSERT INTO change VALUES (28311553, CAST('/fleet/placement/plain.service' AS BLOB), CAST('{"generation":11,"hostname":"m1","machine":"f10248444ce849acabbe13c490b033cd"}' AS BLOB), 11, 0, 2, 11534343);
INSERT INTO change VALUES (29360128, CAST('/fleet/history/batch/000000001' AS BLOB), CAST('{"atMs":1704110407491,"event":"leader","hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","revision":3}
{"atMs":1704110412563,"change":"joined","event":"member","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","primaryIP":"10.77.1.12","revision":8}
{"atMs":1704110414127,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"e157e2e201b61fc86446c907deb9c5cc462cdaf0","name":"exclusive.service","revision":10}
{"atMs":1704110414127,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6","name":"global.service","revision":10}
{"atMs":1704110414127,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52","name":"gone.service","revision":10}
{"atMs":1704110414127,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","name":"plain.service","revision":10}
{"atMs":1704110414127,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":10,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","revision":10}
{"atMs":1704110414128,"event":"placed","hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"exclusive.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110414128,"event":"placed","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"gone.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110414128,"event":"placed","hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"plain.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110414128,"event":"placed","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"worker.service","reason":"fewest units of the machines that fit","revision":11}
{"atMs":1704110414268,"desiredState":"launched","event":"state","generation":10,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"global.service","revision":13,"since":1799515552,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110414286,"desiredState":"launched","event":"state","generation":10,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"gone.service","revision":14,"since":1799515552,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110414305,"desiredState":"launched","event":"state","generation":10,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"worker.service","revision":15,"since":1799515552,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110414316,"desiredState":"launched","event":"state","generation":10,"hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"global.service","revision":16,"since":1799515552,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110414351,"desiredState":"launched","event":"state","generation":10,"hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"plain.service","revision":18,"since":1799515552,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110414359,"desiredState":"launched","event":"state","generation":10,"hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"exclusive.service","revision":19,"since":1799515552,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110414611,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":20,"hash":"d593d15223d1b5bdd887a158a8b892ac12823cce","name":"loaded.service","revision":20}
{"atMs":1704110414611,"event":"placed","hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"loaded.service","reason":"fewest units of the machines that fit","revision":21}
{"atMs":1704110414649,"desiredState":"loaded","event":"state","generation":20,"hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"loaded.service","revision":22,"since":1704110414,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110414835,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":23,"hash":"8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52","name":"stored@.service","revision":23}
{"atMs":1704110415027,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":24,"hash":"a3e46654e5ab78c5d461a821c65f5611b0d7e01b","name":"unplaced.service","revision":24}
{"atMs":1704110415028,"event":"unplaced","name":"unplaced.service","revision":25,"why":"no machine has role=none (2 machines)"}
{"atMs":1704110415308,"by":"root@m1","desiredState":"launched","event":"requested","generation":11,"hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","name":"plain.service","restart":true,"revision":26}
' AS BLOB), 5, 0, 4, 17825792);
INSERT INTO change VALUES (29360129, CAST('/fleet/history/index/000000001' AS BLOB), CAST('{"bytes":5022,"firstMs":1704110407491,"lastMs":1704110415308,"names":"00088801000602000810088105180001410008010ae0000c0200000300245018"}' AS BLOB), 5, 0, 4, 17825793);
INSERT INTO change VALUES (32505856, CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/plain.service' AS BLOB), CAST('{"active":"active","generation":11,"hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","load":"loaded","since":1799515553,"state":"launched","sub":"running"}' AS BLOB), 18, 3734213032027052393, 3, 30408704);
INSERT INTO change VALUES (33554432, CAST('/fleet/unit/plain.service' AS BLOB), CAST('{"at":1704110415,"byClaim":"root@m1","desired":"launched","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5","generation":11,"global":false,"judged":true,"restart":11}' AS BLOB), 10, 0, 3, 27262976);
INSERT INTO change VALUES (33554433, CAST('/fleet/versions/plain.service' AS BLOB), CAST('{"judged":"40542e3495e4e5a76faf6302dabb43a3be6978b5","versions":[{"at":1704110414,"by":"root@m1","file":"40542e3495e4e5a76faf6302dabb43a3be6978b5"}]}' AS BLOB), 10, 0, 2, 10485767);
INSERT INTO change VALUES (34603008, CAST('/fleet/removed/9f05' AS BLOB), CAST('{"at":1704110417,"by":"root@m1"}' AS BLOB), 33, 0, 1, NULL);
INSERT INTO change VALUES (37748736, CAST('/fleet/metadata/f01e86c70a8340b5ba50686b966f7c91' AS BLOB), CAST('{"rack":"7"}' AS BLOB), 36, 0, 1, NULL);
INSERT INTO change VALUES (39845889, CAST('/fleet/secret/word/515204832216' AS BLOB), CAST('{"at":1704110417,"by":"root@m1","data":"e36b72a6ba3df9dace056543760022eb9cb67944d86a47f89666f7a5bb5127f8dfd4c1ea3b1402cc05ffbdce8c19e1ca894441162fd35999a1f04a135802f1ea4a3358fd0eb554e47c831c362946747e3df0ebbf1602405d56b674f22dc428a7c4cb27ee4d4cab93e537b6fb76a694b52d6f07c406a54244dd37e0d9159361d50b2d756375cb40312b0f09c8e850879826d98ffee8e1edded0b27a2c8b9b20cc5a7c96c34e54cc24f5ef32ffbff21fa3849878c4db458c1b693dd8fbec1393b62b8746b5d77f6dd5fcd774583b6ca0376999ac989ff0b71c55c5250d8c9b9cc9ff891130dce05de27327ff1dd5d590fb6c07d43ef59f4eb5b84c289a2d66587ace8d6069f25d887c1599342bd2e74ba5f883b96d740edafb10566ab8","key":"006592a945a19e13"}' AS BLOB), 38, 0, 1, NULL);
INSERT INTO change VALUES (42991616, CAST('/fleet/kept/271ac93c44ac198d92e706c6d6f1d84aefcfa337' AS BLOB), CAST('first
' AS BLOB), 41, 0, 1, NULL);
INSERT INTO change VALUES (44040192, CAST('/fleet/unit/migrate.service' AS BLOB), CAST('{"at":1704110419,"byClaim":"root@m1","change":"created","desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","generation":42,"global":false}' AS BLOB), 42, 0, 1, NULL);
INSERT INTO change VALUES (44040193, CAST('/fleet/versions/migrate.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110419,"by":"root@m1","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b"}]}' AS BLOB), 42, 0, 1, NULL);
INSERT INTO change VALUES (44040194, CAST('/fleet/unit/tick.service' AS BLOB), CAST('{"at":1704110419,"byClaim":"root@m1","change":"created","desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","generation":42,"global":false}' AS BLOB), 42, 0, 1, NULL);
INSERT INTO change VALUES (44040195, CAST('/fleet/versions/tick.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110419,"by":"root@m1","file":"681bfedd89901a47deb7f02909b6071bdd0c2854"}]}' AS BLOB), 42, 0, 1, NULL);
INSERT INTO change VALUES (44040196, CAST('/fleet/unit/tick.timer' AS BLOB), CAST('{"at":1704110419,"byClaim":"root@m1","change":"created","desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","generation":42,"global":false}' AS BLOB), 42, 0, 1, NULL);
INSERT INTO change VALUES (44040197, CAST('/fleet/versions/tick.timer' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110419,"by":"root@m1","file":"05770b09405f72e769fe5ad97d8abff9c19bef76"}]}' AS BLOB), 42, 0, 1, NULL);
INSERT INTO change VALUES (44040204, CAST('/fleet/file/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), CAST('[Service]
ExecStart=/bin/touch /run/migrated
Type=oneshot

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 42, 0, 1, NULL);
INSERT INTO change VALUES (44040205, CAST('/fleet/file/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), CAST('[Service]
ExecStart=/bin/true
Type=oneshot

[X-Fleet]
MachineMetadata=role=main
' AS BLOB), 42, 0, 1, NULL);
INSERT INTO change VALUES (44040206, CAST('/fleet/file/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), CAST('[Timer]
OnCalendar=2099-01-01
Persistent=true

[X-Fleet]
MachineOf=tick.service
' AS BLOB), 42, 0, 1, NULL);
INSERT INTO change VALUES (44040207, CAST('/fleet/file/1e5c1d0815d1864a50325bca168050c4af1e83a7' AS BLOB), CAST('[Service]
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
SecretVersion=word 515204832216
' AS BLOB), 42, 0, 1, NULL);
INSERT INTO change VALUES (45088768, CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/migrate.service' AS BLOB), CAST('{"desired":"launched","file":"235ef1048c751dd77a64fd6d5782ce6b0801609b","generation":42}' AS BLOB), 43, 0, 1, NULL);
INSERT INTO change VALUES (45088769, CAST('/fleet/placement/migrate.service' AS BLOB), CAST('{"generation":42,"hostname":"m1","machine":"f10248444ce849acabbe13c490b033cd","reason":"fewest units of the machines that fit"}' AS BLOB), 43, 0, 1, NULL);
INSERT INTO change VALUES (45088770, CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/tick.service' AS BLOB), CAST('{"desired":"loaded","file":"681bfedd89901a47deb7f02909b6071bdd0c2854","generation":42}' AS BLOB), 43, 0, 1, NULL);
INSERT INTO change VALUES (45088771, CAST('/fleet/placement/tick.service' AS BLOB), CAST('{"generation":42,"hostname":"m1","machine":"f10248444ce849acabbe13c490b033cd","reason":"it fitted there with the units that follow it"}' AS BLOB), 43, 0, 1, NULL);
INSERT INTO change VALUES (45088776, CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/tick.timer' AS BLOB), CAST('{"desired":"launched","file":"05770b09405f72e769fe5ad97d8abff9c19bef76","generation":42}' AS BLOB), 43, 0, 1, NULL);
INSERT INTO change VALUES (45088777, CAST('/fleet/placement/tick.timer' AS BLOB), CAST('{"generation":42,"hostname":"m1","machine":"f10248444ce849acabbe13c490b033cd","reason":"it follows tick.service"}' AS BLOB), 43, 0, 1, NULL);
INSERT INTO change VALUES (46137344, CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/tick.service' AS BLOB), CAST('{"active":"inactive","generation":42,"hash":"681bfedd89901a47deb7f02909b6071bdd0c2854","load":"loaded","since":1704110419,"state":"loaded","sub":"dead"}' AS BLOB), 44, 3734213032027052393, 1, NULL);
INSERT INTO change VALUES (48234496, CAST('/fleet/job/tick.timer' AS BLOB), CAST('{"bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","generation":0,"last":1704110419217803,"machine":"f10248444ce849acabbe13c490b033cd","name":"m1"}' AS BLOB), 46, 0, 1, NULL);
INSERT INTO change VALUES (49283072, CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/tick.timer' AS BLOB), CAST('{"active":"active","generation":42,"hash":"05770b09405f72e769fe5ad97d8abff9c19bef76","load":"loaded","lastRun":1704110419,"nextRun":4070908800,"since":1799515557,"state":"launched","sub":"waiting"}' AS BLOB), 44, 3734213032027052393, 2, 46137345);
INSERT INTO change VALUES (50331648, CAST('/fleet/job/migrate.service' AS BLOB), CAST('{"bootID":"a13b4a64-451a-4469-a753-200ab5ca6347","ended":true,"generation":42,"machine":"f10248444ce849acabbe13c490b033cd","name":"m1"}' AS BLOB), 45, 0, 2, 47185920);
INSERT INTO change VALUES (51380224, CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/migrate.service' AS BLOB), CAST('{"active":"inactive","generation":42,"hash":"235ef1048c751dd77a64fd6d5782ce6b0801609b","load":"loaded","result":"success","ended":1799515557,"runMs":24,"since":1799515557,"state":"launched","sub":"dead"}' AS BLOB), 49, 3734213032027052393, 1, NULL);
INSERT INTO change VALUES (53477376, CAST('/fleet/history/batch/000000002' AS BLOB), CAST('{"atMs":1704110415387,"desiredState":"launched","event":"state","generation":11,"hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"plain.service","revision":29,"since":1799515553,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110417385,"desiredState":"launched","event":"state","generation":11,"hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"plain.service","revision":31,"since":1799515553,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110417391,"event":"verdict","hash":"40542e3495e4e5a76faf6302dabb43a3be6978b5","name":"plain.service","revision":32}
{"atMs":1704110417521,"by":"root@m1","event":"destroyed","name":"gone.service","revision":33}
{"atMs":1704110417521,"event":"unplaced","from":"f01e86c70a8340b5ba50686b966f7c91","fromHostname":"m2","name":"gone.service","revision":34}
{"atMs":1704110417545,"event":"removed","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"gone.service","revision":35}
{"atMs":1704110419160,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":42,"hash":"235ef1048c751dd77a64fd6d5782ce6b0801609b","name":"migrate.service","revision":42}
{"atMs":1704110419161,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":42,"hash":"681bfedd89901a47deb7f02909b6071bdd0c2854","name":"tick.service","revision":42}
{"atMs":1704110419161,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":42,"hash":"05770b09405f72e769fe5ad97d8abff9c19bef76","name":"tick.timer","revision":42}
{"atMs":1704110419161,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":42,"hash":"1e5c1d0815d1864a50325bca168050c4af1e83a7","name":"web@.service","revision":42}
{"atMs":1704110419161,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":42,"hash":"1e5c1d0815d1864a50325bca168050c4af1e83a7","name":"web@1.service","revision":42}
{"atMs":1704110419161,"by":"root@m1","change":"created","desiredState":"loaded","event":"requested","generation":42,"hash":"1e5c1d0815d1864a50325bca168050c4af1e83a7","name":"web@2.service","revision":42}
{"atMs":1704110419175,"event":"placed","hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"migrate.service","reason":"fewest units of the machines that fit","revision":43}
{"atMs":1704110419175,"event":"placed","hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"tick.service","reason":"it fitted there with the units that follow it","revision":43}
{"atMs":1704110419175,"event":"placed","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","reason":"fewest instances of the machines that fit","revision":43}
{"atMs":1704110419175,"event":"placed","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","reason":"fewest instances of the machines that fit","revision":43}
{"atMs":1704110419175,"event":"placed","hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"tick.timer","reason":"it follows tick.service","revision":43}
{"atMs":1704110419218,"desiredState":"loaded","event":"state","generation":42,"hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"tick.service","revision":44,"since":1704110419,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110419218,"desiredState":"loaded","event":"state","hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"tick.timer","revision":44,"since":1704110419,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110419265,"desiredState":"launched","event":"state","generation":42,"hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"tick.timer","revision":47,"lastRun":1704110419,"nextRun":4070908800,"since":1799515557,"systemdActiveState":"active","systemdSubState":"waiting"}
{"atMs":1704110419305,"event":"finished","generation":42,"hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"migrate.service","revision":48}
{"atMs":1704110419305,"desiredState":"launched","event":"state","generation":42,"hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"migrate.service","revision":49,"result":"success","ended":1799515557,"runMs":24,"since":1799515557,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110419363,"by":"root@m1","desiredState":"launched","event":"requested","generation":43,"hash":"1e5c1d0815d1864a50325bca168050c4af1e83a7","name":"web@1.service","revision":50}
{"atMs":1704110419363,"by":"root@m1","desiredState":"launched","event":"requested","generation":43,"hash":"1e5c1d0815d1864a50325bca168050c4af1e83a7","name":"web@2.service","revision":50}
' AS BLOB), 30, 0, 3, 38797312);
INSERT INTO change VALUES (53477377, CAST('/fleet/history/index/000000002' AS BLOB), CAST('{"bytes":4819,"firstMs":1704110415387,"lastMs":1704110419363,"names":"2008800100040800880000000c180170110008000240001c1300208158060058"}' AS BLOB), 30, 0, 3, 38797313);
INSERT INTO change VALUES (67108864, CAST('/fleet/current/word' AS BLOB), CAST('{"former":515204832216,"version":273810355721}' AS BLOB), 38, 0, 2, 39845888);
INSERT INTO change VALUES (67108865, CAST('/fleet/kept/9bc33c94b09533fab2c353faa7643d9bebdc72ba' AS BLOB), CAST('Some secrets have former versions.
' AS BLOB), 64, 0, 1, NULL);
INSERT INTO change VALUES (67108866, CAST('/fleet/secret/word/273810355721' AS BLOB), CAST('{"at":1704110421,"by":"root@m1","data":"1702eae41b6bc2f4041d1ed21ed0f0bd7207f439f9bdeafea3af80e6b701334bdae302f0d8a67c1a51c67c2e10a67f8aa84ea274f1c503c9ff26934c4d8eec6fbbb348c1bff24784fda5ac7c03523995b6b3b0263c7fad2aa18be97b564b828b49e9ac9bcc56d26af23b4e456d66727ef5b9b5962e80453416d63028a014cf4b8146967696c8e6d595dded877e25efc2dc88bd5f977f8206f09c51eafb42b6283acfe619b7087ae30d705c4d32074cc785d582e88193ec0ebe43e95e2cc641e41d5ecaa03a4e75fad2dc7db9d0a2e8c8df821850cb50f7035487e9c2e03b59761d440e4fcf7f3e90f083d2592fbc23aac0c84b6e4516af34f4c8f28c069fb6219abc8a0af18cae4320cd88e039abfac2556721a4cdca6a7c0331f936","key":"006592a945a19e13"}' AS BLOB), 64, 0, 1, NULL);
INSERT INTO change VALUES (87031810, CAST('/fleet/file/e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766' AS BLOB), CAST('[Service]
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
SecretVersion=word 273810355721
' AS BLOB), 65, 0, 3, 77594626);
INSERT INTO change VALUES (87031811, CAST('/fleet/kept/1e5c1d0815d1864a50325bca168050c4af1e83a7' AS BLOB), CAST('[Service]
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
SecretVersion=word 515204832216
' AS BLOB), 65, 0, 3, 77594627);
INSERT INTO change VALUES (88080384, CAST('/fleet/history/batch/000000003' AS BLOB), CAST('{"atMs":1704110419364,"desiredState":"loaded","event":"state","generation":42,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":53,"since":1704110419,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110419805,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":54,"since":1704110419,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110419891,"desiredState":"launched","event":"state","generation":42,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":55,"since":1704110419,"systemdActiveState":"inactive","systemdSubState":"dead"}
{"atMs":1704110420663,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":57,"since":1799515558,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110420663,"desiredState":"launched","event":"state","generation":42,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":57,"since":1799515558,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110421199,"desiredState":"launched","event":"state","generation":43,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":58,"since":1799515559,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110421374,"desiredState":"launched","event":"state","generation":43,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":61,"since":1799515559,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110421723,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":44,"hash":"e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766","name":"web@1.service","revision":65}
{"atMs":1704110421830,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":67,"since":1799515559,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110421839,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":68,"since":1799515559,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110425343,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":70,"since":1799515562,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110425891,"desiredState":"launched","event":"state","generation":44,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":72,"since":1799515563,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110425923,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":44,"hash":"e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766","name":"web@2.service","revision":74}
{"atMs":1704110426011,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":76,"since":1799515559,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110426015,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":77,"since":1799515559,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110429521,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":79,"since":1799515567,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110430413,"desiredState":"launched","event":"state","generation":44,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":81,"since":1799515568,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110430481,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":43,"hash":"e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766","name":"web@.service","revision":83}
' AS BLOB), 56, 0, 7, 83886080);
INSERT INTO change VALUES (88080385, CAST('/fleet/history/index/000000003' AS BLOB), CAST('{"bytes":4532,"firstMs":1704110419364,"lastMs":1704110430481,"names":"30008001000408108900000048040170"}' AS BLOB), 56, 0, 7, 83886081);
INSERT INTO change VALUES (91226112, CAST('/fleet/unit/web@1.service' AS BLOB), CAST('{"at":1704110430,"byClaim":"root@m1","change":"updated","desired":"launched","file":"137245ab3ae200b82bf91cd1f2dca79cef991a22","generation":45,"global":false}' AS BLOB), 42, 0, 4, 68157440);
INSERT INTO change VALUES (91226113, CAST('/fleet/versions/web@1.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110430,"by":"root@m1","file":"137245ab3ae200b82bf91cd1f2dca79cef991a22","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110421,"by":"root@m1","file":"e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110419,"by":"root@m1","file":"1e5c1d0815d1864a50325bca168050c4af1e83a7","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 42, 0, 3, 68157441);
INSERT INTO change VALUES (92274688, CAST('/fleet/schedule/f01e86c70a8340b5ba50686b966f7c91/web@1.service' AS BLOB), CAST('{"desired":"launched","file":"137245ab3ae200b82bf91cd1f2dca79cef991a22","generation":45,"memory":16,"secrets":true,"waitFor":true}' AS BLOB), 43, 0, 4, 69206016);
INSERT INTO change VALUES (92274689, CAST('/fleet/placement/web@1.service' AS BLOB), CAST('{"generation":45,"hostname":"m2","machine":"f01e86c70a8340b5ba50686b966f7c91"}' AS BLOB), 43, 0, 4, 69206017);
INSERT INTO change VALUES (98566144, CAST('/fleet/state/f01e86c70a8340b5ba50686b966f7c91/web@1.service' AS BLOB), CAST('{"active":"active","endpoint":778585472327977,"generation":45,"hash":"137245ab3ae200b82bf91cd1f2dca79cef991a22","load":"loaded","since":1799515573,"state":"launched","sub":"running"}' AS BLOB), 53, 2652901099671031884, 12, 96468992);
INSERT INTO change VALUES (98566145, CAST('/fleet/endpoint/web/f01e86c70a8340b5ba50686b966f7c91/web@1.service' AS BLOB), CAST('{"address":"10.77.1.12","hostname":"m2","ports":[{"name":"http","port":8101}]}' AS BLOB), 94, 2652901099671031884, 1, NULL);
INSERT INTO change VALUES (99614720, CAST('/fleet/started/web@1.service' AS BLOB), CAST('{"files":["1e5c1d0815d1864a50325bca168050c4af1e83a7","e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766","137245ab3ae200b82bf91cd1f2dca79cef991a22"]}' AS BLOB), 62, 0, 3, 76546048);
INSERT INTO change VALUES (101711872, CAST('/fleet/unit/web@2.service' AS BLOB), CAST('{"at":1704110435,"byClaim":"root@m1","change":"updated","desired":"launched","file":"137245ab3ae200b82bf91cd1f2dca79cef991a22","generation":45,"global":false}' AS BLOB), 42, 0, 4, 77594624);
INSERT INTO change VALUES (101711873, CAST('/fleet/versions/web@2.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110435,"by":"root@m1","file":"137245ab3ae200b82bf91cd1f2dca79cef991a22","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110425,"by":"root@m1","file":"e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110419,"by":"root@m1","file":"1e5c1d0815d1864a50325bca168050c4af1e83a7","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 42, 0, 3, 77594625);
INSERT INTO change VALUES (102760448, CAST('/fleet/schedule/f01e86c70a8340b5ba50686b966f7c91/web@2.service' AS BLOB), CAST('{"desired":"launched","file":"137245ab3ae200b82bf91cd1f2dca79cef991a22","generation":45,"memory":16,"secrets":true,"waitFor":true}' AS BLOB), 43, 0, 4, 78643200);
INSERT INTO change VALUES (102760449, CAST('/fleet/placement/web@2.service' AS BLOB), CAST('{"generation":45,"hostname":"m2","machine":"f01e86c70a8340b5ba50686b966f7c91"}' AS BLOB), 43, 0, 4, 78643201);
INSERT INTO change VALUES (109051904, CAST('/fleet/state/f01e86c70a8340b5ba50686b966f7c91/web@2.service' AS BLOB), CAST('{"active":"active","endpoint":3338607661789905,"generation":45,"hash":"137245ab3ae200b82bf91cd1f2dca79cef991a22","load":"loaded","since":1799515577,"state":"launched","sub":"running"}' AS BLOB), 54, 2652901099671031884, 11, 106954752);
INSERT INTO change VALUES (109051905, CAST('/fleet/endpoint/web/f01e86c70a8340b5ba50686b966f7c91/web@2.service' AS BLOB), CAST('{"address":"10.77.1.12","hostname":"m2","ports":[{"name":"http","port":8102}]}' AS BLOB), 104, 2652901099671031884, 1, NULL);
INSERT INTO change VALUES (110100480, CAST('/fleet/started/web@2.service' AS BLOB), CAST('{"files":["1e5c1d0815d1864a50325bca168050c4af1e83a7","e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766","137245ab3ae200b82bf91cd1f2dca79cef991a22"]}' AS BLOB), 59, 0, 3, 85983232);
INSERT INTO change VALUES (111149056, CAST('/fleet/kept/7bee8f3b184e1e141ff76efe369c3b8bfc50e64c' AS BLOB), CAST('second
' AS BLOB), 86, 0, 3, 100663296);
INSERT INTO change VALUES (112197632, CAST('/fleet/unit/web@.service' AS BLOB), CAST('{"at":1704110439,"byClaim":"root@m1","change":"updated","desired":"inactive","file":"137245ab3ae200b82bf91cd1f2dca79cef991a22","generation":44,"global":false}' AS BLOB), 42, 0, 3, 87031808);
INSERT INTO change VALUES (112197633, CAST('/fleet/versions/web@.service' AS BLOB), CAST('{"set":"shop","versions":[{"at":1704110439,"by":"root@m1","file":"137245ab3ae200b82bf91cd1f2dca79cef991a22","files":["7bee8f3b184e1e141ff76efe369c3b8bfc50e64c"]},{"at":1704110430,"by":"root@m1","file":"e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]},{"at":1704110419,"by":"root@m1","file":"1e5c1d0815d1864a50325bca168050c4af1e83a7","files":["271ac93c44ac198d92e706c6d6f1d84aefcfa337"]}]}' AS BLOB), 42, 0, 3, 87031809);
INSERT INTO change VALUES (112197634, CAST('/fleet/file/137245ab3ae200b82bf91cd1f2dca79cef991a22' AS BLOB), CAST('[Service]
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
SecretVersion=word 273810355721
' AS BLOB), 87, 0, 3, 101711874);
INSERT INTO change VALUES (112197635, CAST('/fleet/kept/e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766' AS BLOB), CAST('[Service]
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
SecretVersion=word 273810355721
' AS BLOB), 87, 0, 3, 101711875);
INSERT INTO change VALUES (113246208, CAST('/fleet/set/shop' AS BLOB), CAST('{"at":1704110439,"by":"root@m1","changed":[{"former":"e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766","unit":"web@.service"},{"former":"e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766","unit":"web@1.service"},{"former":"e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766","unit":"web@2.service"}]}' AS BLOB), 40, 0, 4, 89128960);
INSERT INTO change VALUES (116391936, CAST('/fleet/unit/app.container' AS BLOB), CAST('{"at":1704110440,"byClaim":"root@m1","change":"created","desired":"inactive","file":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","generation":111,"global":false}' AS BLOB), 111, 0, 1, NULL);
INSERT INTO change VALUES (116391937, CAST('/fleet/versions/app.container' AS BLOB), CAST('{"set":"box","versions":[{"at":1704110440,"by":"root@m1","file":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391"}]}' AS BLOB), 111, 0, 1, NULL);
INSERT INTO change VALUES (116391938, CAST('/fleet/file/4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391' AS BLOB), CAST('[Container]
Image=registry.test/app:1
' AS BLOB), 111, 0, 1, NULL);
INSERT INTO change VALUES (117440512, CAST('/fleet/set/box' AS BLOB), CAST('{"at":1704110440,"by":"root@m1","created":["app.container"]}' AS BLOB), 110, 0, 2, 115343360);
INSERT INTO change VALUES (119537664, CAST('/fleet/unit/db.service' AS BLOB), CAST('{"at":1704110440,"byClaim":"root@m1","change":"created","desired":"launched","file":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","generation":114,"global":false}' AS BLOB), 114, 0, 1, NULL);
INSERT INTO change VALUES (119537665, CAST('/fleet/versions/db.service' AS BLOB), CAST('{"versions":[{"at":1704110440,"by":"root@m1","file":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58"}]}' AS BLOB), 114, 0, 1, NULL);
INSERT INTO change VALUES (119537666, CAST('/fleet/file/d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58' AS BLOB), CAST('[Service]
ExecStart=/bin/sleep infinity
StateDirectory=db
ExecStartPre=/bin/sh -c ''echo row >>%S/db/rows''

[X-Fleet]
Data=local
MachineMetadata=role=main
' AS BLOB), 114, 0, 1, NULL);
INSERT INTO change VALUES (120586240, CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/db.service' AS BLOB), CAST('{"desired":"launched","file":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","generation":114}' AS BLOB), 115, 0, 1, NULL);
INSERT INTO change VALUES (120586241, CAST('/fleet/placement/db.service' AS BLOB), CAST('{"generation":114,"home":"f10248444ce849acabbe13c490b033cd","hostname":"m1","machine":"f10248444ce849acabbe13c490b033cd","reason":"fewest units of the machines that fit"}' AS BLOB), 115, 0, 1, NULL);
INSERT INTO change VALUES (121634816, CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/db.service' AS BLOB), CAST('{"active":"active","generation":114,"hash":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","load":"loaded","since":1799515579,"state":"launched","sub":"running"}' AS BLOB), 116, 3734213032027052393, 1, NULL);
INSERT INTO change VALUES (123731968, CAST('/fleet/history/batch/000000004' AS BLOB), CAST('{"atMs":1704110430955,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":45,"hash":"137245ab3ae200b82bf91cd1f2dca79cef991a22","name":"web@1.service","revision":87}
{"atMs":1704110431003,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":89,"since":1799515563,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110431005,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":90,"since":1799515563,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110434529,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":92,"since":1799515572,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110435107,"desiredState":"launched","event":"state","generation":45,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":94,"since":1799515573,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110435151,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":45,"hash":"137245ab3ae200b82bf91cd1f2dca79cef991a22","name":"web@2.service","revision":97}
{"atMs":1704110435203,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":99,"since":1799515568,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110435207,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":100,"since":1799515568,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110438715,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":102,"since":1799515576,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110439490,"desiredState":"launched","event":"state","generation":45,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":104,"since":1799515577,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110439603,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":44,"hash":"137245ab3ae200b82bf91cd1f2dca79cef991a22","name":"web@.service","revision":107}
{"atMs":1704110440491,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":111,"hash":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","name":"app.container","revision":111}
{"atMs":1704110440993,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":114,"hash":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","name":"db.service","revision":114}
{"atMs":1704110440994,"event":"placed","hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"db.service","reason":"fewest units of the machines that fit","revision":115}
{"atMs":1704110441180,"desiredState":"launched","event":"state","generation":114,"hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"db.service","revision":116,"since":1799515579,"systemdActiveState":"active","systemdSubState":"running"}
' AS BLOB), 91, 0, 7, 118489088);
INSERT INTO change VALUES (123731969, CAST('/fleet/history/index/000000004' AS BLOB), CAST('{"bytes":3610,"firstMs":1704110430955,"lastMs":1704110441180,"names":"30008801020408108b0009094cc40178"}' AS BLOB), 91, 0, 7, 118489089);
INSERT INTO change VALUES (123731970, CAST('/fleet/history/head' AS BLOB), CAST('{"atMs":1704110441180,"machines":2,"revision":117,"sinceMs":1704110407491}' AS BLOB), 5, 0, 21, 118489090);
INSERT INTO change VALUES (124780544, CAST('/fleet/token/37ef7158f4cc' AS BLOB), CAST('{"by":"user:root","created":1704110441,"expires":1704196841,"hash":"b3284735d540b56665a91dc600d20aa17aa7172f39d9a7fe6cb7addf73375a09","kind":"person","name":"anna","role":"view","usedBy":"d94cc79f07c2a7d67b55b64e293d63aa22238c2d447ff54c6ec2a3d838f4a47c"}' AS BLOB), 117, 0, 2, 122683392);
INSERT INTO change VALUES (124780545, CAST('/fleet/key/d94cc79f07c2a7d67b55b64e293d63aa22238c2d447ff54c6ec2a3d838f4a47c' AS BLOB), CAST('{"by":"user:root","issued":1704110442,"kind":"person","name":"anna","role":"view"}' AS BLOB), 119, 0, 1, NULL);
INSERT INTO change VALUES (126877696, CAST('/fleet/token/78c669274b95' AS BLOB), CAST('{"by":"user:root","created":1704110442,"expires":1704196842,"hash":"1e8e3e0156d8a4f341e8d4dd41b5edd7cfc8050f08246325b44428ac74f83370","kind":"person","name":"bob","role":"view","usedBy":"06015d78439063b0fb778ffd20153274fdad54583bc71de2b4db03316d28244a"}' AS BLOB), 120, 0, 2, 125829120);
INSERT INTO change VALUES (127926272, CAST('/fleet/key/06015d78439063b0fb778ffd20153274fdad54583bc71de2b4db03316d28244a' AS BLOB), CAST('{"by":"user:root","issued":1704110443,"kind":"person","name":"bob","revoked":1704110444,"role":"view"}' AS BLOB), 121, 0, 2, 126877697);
INSERT INTO change VALUES (128974848, CAST('/fleet/checkup/ask' AS BLOB), CAST('{"machine":"f10248444ce849acabbe13c490b033cd"}' AS BLOB), 123, 0, 1, NULL);
INSERT INTO change VALUES (130023424, CAST('/fleet/report/f10248444ce849acabbe13c490b033cd/33d296f7c99b5969' AS BLOB), CAST('{"address":"10.77.1.11","asked":123,"certificate":"/var/lib/fleet/pki/people-ca.pem","expires":4857710405,"hostname":"m1","late":0,"store":"/var/lib/fleet/store.db","units":8,"version":"2.1.0","wallMs":1704110444445}' AS BLOB), 124, 3734213032027052393, 1, NULL);
INSERT INTO change VALUES (131072000, CAST('/fleet/report/f01e86c70a8340b5ba50686b966f7c91/24d0ff7e9622904c' AS BLOB), CAST('{"address":"10.77.1.12","asked":123,"certificate":"/var/lib/fleet/pki/people-ca.pem","expires":4857710405,"hostname":"m2","late":0,"store":"https://10.77.1.11:2379","units":4,"version":"2.1.0","wallMs":1704110444467}' AS BLOB), 125, 2652901099671031884, 1, NULL);
INSERT INTO change VALUES (132120576, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"at":1704110446,"byClaim":"root@m1","desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":11,"global":false,"healthyMs":2000,"restart":11}' AS BLOB), 10, 0, 2, 10485768);
INSERT INTO change VALUES (133169152, CAST('/fleet/schedule/f01e86c70a8340b5ba50686b966f7c91/worker.service' AS BLOB), CAST('{"desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":11,"healthyMs":2000,"restart":11}' AS BLOB), 11, 0, 2, 11534344);
INSERT INTO change VALUES (133169153, CAST('/fleet/placement/worker.service' AS BLOB), CAST('{"generation":11,"hostname":"m2","machine":"f01e86c70a8340b5ba50686b966f7c91"}' AS BLOB), 11, 0, 2, 11534345);
INSERT INTO change VALUES (134217728, CAST('/fleet/state/f01e86c70a8340b5ba50686b966f7c91/worker.service' AS BLOB), CAST('{"active":"active","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","provisional":true,"since":1799515584,"state":"launched","sub":"running"}' AS BLOB), 15, 2652901099671031884, 2, 15728640);
INSERT INTO change VALUES (135266304, CAST('/fleet/history/batch/000000004' AS BLOB), CAST('{"atMs":1704110430955,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":45,"hash":"137245ab3ae200b82bf91cd1f2dca79cef991a22","name":"web@1.service","revision":87}
{"atMs":1704110431003,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":89,"since":1799515563,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110431005,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":90,"since":1799515563,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110434529,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":92,"since":1799515572,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110435107,"desiredState":"launched","event":"state","generation":45,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":94,"since":1799515573,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110435151,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":45,"hash":"137245ab3ae200b82bf91cd1f2dca79cef991a22","name":"web@2.service","revision":97}
{"atMs":1704110435203,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":99,"since":1799515568,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110435207,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":100,"since":1799515568,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110438715,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":102,"since":1799515576,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110439490,"desiredState":"launched","event":"state","generation":45,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":104,"since":1799515577,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110439603,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":44,"hash":"137245ab3ae200b82bf91cd1f2dca79cef991a22","name":"web@.service","revision":107}
{"atMs":1704110440491,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":111,"hash":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","name":"app.container","revision":111}
{"atMs":1704110440993,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":114,"hash":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","name":"db.service","revision":114}
{"atMs":1704110440994,"event":"placed","hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"db.service","reason":"fewest units of the machines that fit","revision":115}
{"atMs":1704110441180,"desiredState":"launched","event":"state","generation":114,"hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"db.service","revision":116,"since":1799515579,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110446344,"by":"root@m1","desiredState":"launched","event":"requested","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","restart":true,"revision":126}
{"atMs":1704110446468,"desiredState":"launched","event":"state","generation":11,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"worker.service","revision":128,"since":1799515584,"systemdActiveState":"active","systemdSubState":"running"}
' AS BLOB), 91, 0, 8, 123731968);
INSERT INTO change VALUES (135266305, CAST('/fleet/history/index/000000004' AS BLOB), CAST('{"bytes":4074,"firstMs":1704110430955,"lastMs":1704110446468,"names":"2000800100040800880001800c80012150000800020000100b00080948440058"}' AS BLOB), 91, 0, 8, 123731969);
INSERT INTO change VALUES (135266306, CAST('/fleet/history/head' AS BLOB), CAST('{"atMs":1704110446468,"machines":2,"revision":128,"sinceMs":1704110407491}' AS BLOB), 5, 0, 22, 123731970);
INSERT INTO change VALUES (136314880, CAST('/fleet/state/f01e86c70a8340b5ba50686b966f7c91/worker.service' AS BLOB), CAST('{"active":"active","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","load":"loaded","since":1799515584,"state":"launched","sub":"running"}' AS BLOB), 15, 2652901099671031884, 3, 134217728);
INSERT INTO change VALUES (137363456, CAST('/fleet/unit/worker.service' AS BLOB), CAST('{"at":1704110446,"byClaim":"root@m1","desired":"launched","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","generation":11,"global":false,"judged":true,"restart":11}' AS BLOB), 10, 0, 3, 132120576);
INSERT INTO change VALUES (137363457, CAST('/fleet/versions/worker.service' AS BLOB), CAST('{"judged":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","versions":[{"at":1704110414,"by":"root@m1","file":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1"}]}' AS BLOB), 10, 0, 2, 10485769);
INSERT INTO change VALUES (138412032, CAST('/fleet/history/batch/000000004' AS BLOB), CAST('{"atMs":1704110430955,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":45,"hash":"137245ab3ae200b82bf91cd1f2dca79cef991a22","name":"web@1.service","revision":87}
{"atMs":1704110431003,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":89,"since":1799515563,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110431005,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":90,"since":1799515563,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110434529,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":92,"since":1799515572,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110435107,"desiredState":"launched","event":"state","generation":45,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@1.service","revision":94,"since":1799515573,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110435151,"by":"root@m1","change":"updated","desiredState":"launched","event":"requested","generation":45,"hash":"137245ab3ae200b82bf91cd1f2dca79cef991a22","name":"web@2.service","revision":97}
{"atMs":1704110435203,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":99,"since":1799515568,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110435207,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":100,"since":1799515568,"systemdActiveState":"active","systemdSubState":"running","waits":"waits for its clients to turn to other endpoints before it stops"}
{"atMs":1704110438715,"desiredState":"launched","event":"state","hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":102,"since":1799515576,"systemdActiveState":"activating","systemdSubState":"start-post"}
{"atMs":1704110439490,"desiredState":"launched","event":"state","generation":45,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"web@2.service","revision":104,"since":1799515577,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110439603,"by":"root@m1","change":"updated","desiredState":"inactive","event":"requested","generation":44,"hash":"137245ab3ae200b82bf91cd1f2dca79cef991a22","name":"web@.service","revision":107}
{"atMs":1704110440491,"by":"root@m1","change":"created","desiredState":"inactive","event":"requested","generation":111,"hash":"4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391","name":"app.container","revision":111}
{"atMs":1704110440993,"by":"root@m1","change":"created","desiredState":"launched","event":"requested","generation":114,"hash":"d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58","name":"db.service","revision":114}
{"atMs":1704110440994,"event":"placed","hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"db.service","reason":"fewest units of the machines that fit","revision":115}
{"atMs":1704110441180,"desiredState":"launched","event":"state","generation":114,"hostname":"m1","machineID":"f10248444ce849acabbe13c490b033cd","name":"db.service","revision":116,"since":1799515579,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110446344,"by":"root@m1","desiredState":"launched","event":"requested","generation":11,"hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","restart":true,"revision":126}
{"atMs":1704110446468,"desiredState":"launched","event":"state","generation":11,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"worker.service","revision":128,"since":1799515584,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110448472,"desiredState":"launched","event":"state","generation":11,"hostname":"m2","machineID":"f01e86c70a8340b5ba50686b966f7c91","name":"worker.service","revision":130,"since":1799515584,"systemdActiveState":"active","systemdSubState":"running"}
{"atMs":1704110448477,"event":"verdict","hash":"7276d6104dd1bbd1792ce9f6fda685ef7e600ee1","name":"worker.service","revision":131}
' AS BLOB), 91, 0, 9, 135266304);
INSERT INTO change VALUES (138412033, CAST('/fleet/history/index/000000004' AS BLOB), CAST('{"bytes":4464,"firstMs":1704110430955,"lastMs":1704110448477,"names":"2000800100040800880001800c80012150000800020000100b00080948440058"}' AS BLOB), 91, 0, 9, 135266305);
INSERT INTO change VALUES (138412034, CAST('/fleet/history/head' AS BLOB), CAST('{"atMs":1704110448477,"machines":2,"revision":131,"sinceMs":1704110407491}' AS BLOB), 5, 0, 23, 135266306);
INSERT INTO change VALUES (139460608, CAST('/fleet/cluster' AS BLOB), CAST('{"backup":{"at":1704110448,"copies":["f01e86c70a8340b5ba50686b966f7c91"],"machine":"f10248444ce849acabbe13c490b033cd"},"epoch":0}' AS BLOB), 133, 0, 1, NULL);
INSERT INTO change VALUES (140509184, CAST('/fleet/engine/leader' AS BLOB), NULL, 0, 0, 0, 3145728);
CREATE TABLE live ( key BLOB PRIMARY KEY, change INTEGER NOT NULL, created INTEGER NOT NULL, lease INTEGER NOT NULL, version INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO live VALUES (CAST('/fleet/checkup/ask' AS BLOB), 128974848, 123, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/cluster' AS BLOB), 139460608, 133, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/current/word' AS BLOB), 67108864, 38, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/endpoint/web/f01e86c70a8340b5ba50686b966f7c91/web@1.service' AS BLOB), 98566145, 94, 2652901099671031884, 1);
INSERT INTO live VALUES (CAST('/fleet/endpoint/web/f01e86c70a8340b5ba50686b966f7c91/web@2.service' AS BLOB), 109051905, 104, 2652901099671031884, 1);
INSERT INTO live VALUES (CAST('/fleet/file/05770b09405f72e769fe5ad97d8abff9c19bef76' AS BLOB), 44040206, 42, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/137245ab3ae200b82bf91cd1f2dca79cef991a22' AS BLOB), 112197634, 87, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/file/1e5c1d0815d1864a50325bca168050c4af1e83a7' AS BLOB), 44040207, 42, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/235ef1048c751dd77a64fd6d5782ce6b0801609b' AS BLOB), 44040204, 42, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/40542e3495e4e5a76faf6302dabb43a3be6978b5' AS BLOB), 10485773, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/4db25fac8bdd062a8e70bf5fa8f3b8dd8680c391' AS BLOB), 116391938, 111, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/681bfedd89901a47deb7f02909b6071bdd0c2854' AS BLOB), 44040205, 42, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/7276d6104dd1bbd1792ce9f6fda685ef7e600ee1' AS BLOB), 10485774, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/8385c9176f09a5ee3bbb88d45c6fc3f0b69d1f52' AS BLOB), 24117250, 10, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/file/a3e46654e5ab78c5d461a821c65f5611b0d7e01b' AS BLOB), 25165826, 24, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/d4fcd9c63dcdf58d08c3ac5456fc3b9f36666a58' AS BLOB), 119537666, 114, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/d593d15223d1b5bdd887a158a8b892ac12823cce' AS BLOB), 20971522, 20, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/d7594b2e4f5933f0b3e48bc2e812b0c5955bd9c6' AS BLOB), 10485771, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/e157e2e201b61fc86446c907deb9c5cc462cdaf0' AS BLOB), 10485770, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/file/e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766' AS BLOB), 87031810, 65, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/held/f10248444ce849acabbe13c490b033cd/exclusive.service' AS BLOB), 12582913, 12, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000001' AS BLOB), 29360128, 5, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000002' AS BLOB), 53477376, 30, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000003' AS BLOB), 88080384, 56, 0, 7);
INSERT INTO live VALUES (CAST('/fleet/history/batch/000000004' AS BLOB), 138412032, 91, 0, 9);
INSERT INTO live VALUES (CAST('/fleet/history/head' AS BLOB), 138412034, 5, 0, 23);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000001' AS BLOB), 29360129, 5, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000002' AS BLOB), 53477377, 30, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000003' AS BLOB), 88080385, 56, 0, 7);
INSERT INTO live VALUES (CAST('/fleet/history/index/000000004' AS BLOB), 138412033, 91, 0, 9);
INSERT INTO live VALUES (CAST('/fleet/hold/exclusive.service' AS BLOB), 12582912, 12, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/job/migrate.service' AS BLOB), 50331648, 45, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/job/tick.timer' AS BLOB), 48234496, 46, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/1e5c1d0815d1864a50325bca168050c4af1e83a7' AS BLOB), 87031811, 65, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/271ac93c44ac198d92e706c6d6f1d84aefcfa337' AS BLOB), 42991616, 41, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/7bee8f3b184e1e141ff76efe369c3b8bfc50e64c' AS BLOB), 111149056, 86, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/kept/9bc33c94b09533fab2c353faa7643d9bebdc72ba' AS BLOB), 67108865, 64, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/kept/e919ac17cbf3939f3c8fb17cd789dcb7c8a0e766' AS BLOB), 112197635, 87, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/key/06015d78439063b0fb778ffd20153274fdad54583bc71de2b4db03316d28244a' AS BLOB), 127926272, 121, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/key/611ba109e3d8a2fed011b76ffdb1396a39533bca2f55bd83075c097b96ad8ffb' AS BLOB), 7340032, 7, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/key/a6dc708867f42d31743aa66b528d789fb6d93f3b6f99a94c4f1c832c6cfff879' AS BLOB), 4194304, 4, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/key/d94cc79f07c2a7d67b55b64e293d63aa22238c2d447ff54c6ec2a3d838f4a47c' AS BLOB), 124780545, 119, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/machine/f01e86c70a8340b5ba50686b966f7c91' AS BLOB), 8388608, 8, 2652901099671031884, 1);
INSERT INTO live VALUES (CAST('/fleet/machine/f10248444ce849acabbe13c490b033cd' AS BLOB), 2097152, 2, 3734213032027052393, 1);
INSERT INTO live VALUES (CAST('/fleet/metadata/f01e86c70a8340b5ba50686b966f7c91' AS BLOB), 37748736, 36, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/db.service' AS BLOB), 120586241, 115, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/exclusive.service' AS BLOB), 11534337, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/loaded.service' AS BLOB), 22020097, 21, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/migrate.service' AS BLOB), 45088769, 43, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/plain.service' AS BLOB), 28311553, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/placement/tick.service' AS BLOB), 45088771, 43, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/tick.timer' AS BLOB), 45088777, 43, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/unplaced.service' AS BLOB), 26214400, 25, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/placement/web@1.service' AS BLOB), 92274689, 43, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/placement/web@2.service' AS BLOB), 102760449, 43, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/placement/worker.service' AS BLOB), 133169153, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/removed/9f05' AS BLOB), 34603008, 33, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/report/f01e86c70a8340b5ba50686b966f7c91/24d0ff7e9622904c' AS BLOB), 131072000, 125, 2652901099671031884, 1);
INSERT INTO live VALUES (CAST('/fleet/report/f10248444ce849acabbe13c490b033cd/33d296f7c99b5969' AS BLOB), 130023424, 124, 3734213032027052393, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/f01e86c70a8340b5ba50686b966f7c91/global.service' AS BLOB), 11534338, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/f01e86c70a8340b5ba50686b966f7c91/web@1.service' AS BLOB), 92274688, 43, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/schedule/f01e86c70a8340b5ba50686b966f7c91/web@2.service' AS BLOB), 102760448, 43, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/schedule/f01e86c70a8340b5ba50686b966f7c91/worker.service' AS BLOB), 133169152, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/db.service' AS BLOB), 120586240, 115, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/exclusive.service' AS BLOB), 11534336, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/global.service' AS BLOB), 11534339, 11, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/loaded.service' AS BLOB), 22020096, 21, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/migrate.service' AS BLOB), 45088768, 43, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/plain.service' AS BLOB), 28311552, 11, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/tick.service' AS BLOB), 45088770, 43, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/schedule/f10248444ce849acabbe13c490b033cd/tick.timer' AS BLOB), 45088776, 43, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/secret/word/273810355721' AS BLOB), 67108866, 64, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/secret/word/515204832216' AS BLOB), 39845889, 38, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/set/box' AS BLOB), 117440512, 110, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/set/shop' AS BLOB), 113246208, 40, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/started/web@1.service' AS BLOB), 99614720, 62, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/started/web@2.service' AS BLOB), 110100480, 59, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/state/f01e86c70a8340b5ba50686b966f7c91/global.service' AS BLOB), 13631488, 13, 2652901099671031884, 1);
INSERT INTO live VALUES (CAST('/fleet/state/f01e86c70a8340b5ba50686b966f7c91/web@1.service' AS BLOB), 98566144, 53, 2652901099671031884, 12);
INSERT INTO live VALUES (CAST('/fleet/state/f01e86c70a8340b5ba50686b966f7c91/web@2.service' AS BLOB), 109051904, 54, 2652901099671031884, 11);
INSERT INTO live VALUES (CAST('/fleet/state/f01e86c70a8340b5ba50686b966f7c91/worker.service' AS BLOB), 136314880, 15, 2652901099671031884, 3);
INSERT INTO live VALUES (CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/db.service' AS BLOB), 121634816, 116, 3734213032027052393, 1);
INSERT INTO live VALUES (CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/exclusive.service' AS BLOB), 19922944, 19, 3734213032027052393, 1);
INSERT INTO live VALUES (CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/global.service' AS BLOB), 16777216, 16, 3734213032027052393, 1);
INSERT INTO live VALUES (CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/loaded.service' AS BLOB), 23068672, 22, 3734213032027052393, 1);
INSERT INTO live VALUES (CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/migrate.service' AS BLOB), 51380224, 49, 3734213032027052393, 1);
INSERT INTO live VALUES (CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/plain.service' AS BLOB), 32505856, 18, 3734213032027052393, 3);
INSERT INTO live VALUES (CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/tick.service' AS BLOB), 46137344, 44, 3734213032027052393, 1);
INSERT INTO live VALUES (CAST('/fleet/state/f10248444ce849acabbe13c490b033cd/tick.timer' AS BLOB), 49283072, 44, 3734213032027052393, 2);
INSERT INTO live VALUES (CAST('/fleet/token/37ef7158f4cc' AS BLOB), 124780544, 117, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/token/78c669274b95' AS BLOB), 126877696, 120, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/token/b9f21cc4c52f' AS BLOB), 6291456, 6, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/app.container' AS BLOB), 116391936, 111, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/db.service' AS BLOB), 119537664, 114, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/exclusive.service' AS BLOB), 10485760, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/global.service' AS BLOB), 10485762, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/loaded.service' AS BLOB), 20971520, 20, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/migrate.service' AS BLOB), 44040192, 42, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/plain.service' AS BLOB), 33554432, 10, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/unit/stored@.service' AS BLOB), 24117248, 23, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/tick.service' AS BLOB), 44040194, 42, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/tick.timer' AS BLOB), 44040196, 42, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/unplaced.service' AS BLOB), 25165824, 24, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/unit/web@.service' AS BLOB), 112197632, 42, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/unit/web@1.service' AS BLOB), 91226112, 42, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/unit/web@2.service' AS BLOB), 101711872, 42, 0, 4);
INSERT INTO live VALUES (CAST('/fleet/unit/worker.service' AS BLOB), 137363456, 10, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/versions/app.container' AS BLOB), 116391937, 111, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/db.service' AS BLOB), 119537665, 114, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/exclusive.service' AS BLOB), 10485761, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/global.service' AS BLOB), 10485763, 10, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/loaded.service' AS BLOB), 20971521, 20, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/migrate.service' AS BLOB), 44040193, 42, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/plain.service' AS BLOB), 33554433, 10, 0, 2);
INSERT INTO live VALUES (CAST('/fleet/versions/stored@.service' AS BLOB), 24117249, 23, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/tick.service' AS BLOB), 44040195, 42, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/tick.timer' AS BLOB), 44040197, 42, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/unplaced.service' AS BLOB), 25165825, 24, 0, 1);
INSERT INTO live VALUES (CAST('/fleet/versions/web@.service' AS BLOB), 112197633, 42, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/versions/web@1.service' AS BLOB), 91226113, 42, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/versions/web@2.service' AS BLOB), 101711873, 42, 0, 3);
INSERT INTO live VALUES (CAST('/fleet/versions/worker.service' AS BLOB), 137363457, 10, 0, 2);
CREATE INDEX live_by_lease ON live (lease, key) WHERE lease <> 0;
CREATE TABLE lease (id INTEGER PRIMARY KEY, ttl_s INTEGER NOT NULL, left_us INTEGER);
INSERT INTO lease VALUES (2652901099671031884, 15, 10478117);
INSERT INTO lease VALUES (3734213032027052393, 15, 10467361);
CREATE TABLE setting (name TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO setting VALUES ('compacted', 125);
INSERT INTO setting VALUES ('identity', -8527644305295325333);
COMMIT;
