-- Run by the superuser at each start of the database: the application's role and database, and the password from the secret db-password.
\set ON_ERROR_STOP on
\getenv password PGPASSWORD
SET log_min_error_statement = panic; -- keeps the password out of the journal if a statement fails
SELECT 'CREATE ROLE notes LOGIN' WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'notes') \gexec
SELECT 'CREATE DATABASE notes OWNER notes' WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = 'notes') \gexec
ALTER ROLE notes PASSWORD :'password';
