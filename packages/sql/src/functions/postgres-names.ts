/** The functions and operators of PostgreSQL that are missing here. They fail with 0A000, unlike a misspelt name. */

/** `a_(b c)` stands for `a_b a_c`. A name may stay in the list after its function is implemented. */
const listing = `
anyarray_(in out send) anycompatiblearray_(in out send) array_(eq ge gt in larger le lt ne out send smaller
to_tsvector) binary_upgrade_(create_empty_extension set_missing_value set_next_array_pg_type_oid
set_next_heap_pg_class_oid set_next_heap_relfilenode set_next_index_pg_class_oid set_next_index_relfilenode
set_next_multirange_array_pg_type_oid set_next_multirange_pg_type_oid set_next_pg_authid_oid set_next_pg_enum_oid
set_next_pg_tablespace_oid set_next_pg_type_oid set_next_toast_pg_class_oid set_next_toast_relfilenode
set_record_init_privs) bit_(count in out send) box_(above above_eq add below below_eq center contain contain_pt
contained distance div eq ge gt in intersect le left lt mul out overabove overbelow overlap overleft overright right
same send sub) bpchar_(larger pattern_ge pattern_gt pattern_le pattern_lt smaller) brin_(bloom_summary_in
bloom_summary_out bloom_summary_send desummarize_range minmax_multi_summary_in minmax_multi_summary_out
minmax_multi_summary_send summarize_new_values summarize_range) bt(arraycmp boolcmp charcmp equalimage float48cmp
float4cmp float84cmp float8cmp int24cmp int28cmp int2cmp int42cmp int48cmp int4cmp int82cmp int84cmp int8cmp namecmp
nametextcmp oidcmp oidvectorcmp recordcmp recordimagecmp textcmp textnamecmp tidcmp varstrequalimage) cash_(cmp
div_cash div_flt4 div_flt8 div_int2 div_int4 div_int8 eq ge gt in le lt mi mul_flt4 mul_flt8 mul_int2 mul_int4
mul_int8 ne out pl send words) cidr_(in out send) circle_(above add_pt below center contain contain_pt contained
distance div_pt eq ge gt in le left lt mul_pt ne out overabove overbelow overlap overleft overright right same send
sub_pt) close_(ls lseg pb pl ps sb) cstring_(in out send) database_(to_xml to_xml_and_xmlschema to_xmlschema)
date_(cmp cmp_timestamp cmp_timestamptz eq eq_timestamp eq_timestamptz ge ge_timestamp ge_timestamptz gt gt_timestamp
gt_timestamptz in larger le le_timestamp le_timestamptz lt lt_timestamp lt_timestamptz mi mi_interval mii ne
ne_timestamp ne_timestamptz out pl_interval pli send smaller) dist_(bp bs cpoint cpoly lp ls pathp pb pc pl polyc
polyp ppath ppoly ps sb sl sp) enum_(cmp eq first ge gt in larger last le lt ne out range send smaller) float48(div eq
ge gt le lt mi mul ne pl) float4(abs div eq ge gt in larger le lt mi mul ne out pl send smaller um up) float84(div eq
ge gt le lt mi mul ne pl) float8_(accum avg combine corr covar_pop covar_samp regr_accum regr_avgx regr_avgy
regr_combine regr_intercept regr_r2 regr_slope regr_sxx regr_sxy regr_syy stddev_pop stddev_samp var_pop var_samp)
float8(abs div eq ge gt in larger le lt mi mul ne out pl send smaller um up) fmgr_(c_validator internal_validator
sql_validator) gin_(clean_pending_list cmp_tslexeme compare_jsonb) has_(foreign_data_wrapper_privilege
function_privilege language_privilege parameter_privilege server_privilege tablespace_privilege type_privilege)
hash_(aclitem aclitem_extended array array_extended multirange multirange_extended numeric numeric_extended range
range_extended record record_extended) hash(bpchar bpcharextended char charextended enum enumextended float4
float4extended float8 float8extended inet inetextended int2 int2extended int4 int4extended int8 int8extended macaddr
macaddr8 macaddr8extended macaddrextended name nameextended oid oidextended oidvector oidvectorextended text
textextended tid tidextended) inet_(client_addr client_port in merge out same_family send server_addr server_port)
int24(div eq ge gt le lt mi mul ne pl) int28(div eq ge gt le lt mi mul ne pl) int2_(avg_accum avg_accum_inv mul_cash
sum) int2(abs and div eq ge gt in larger le lt mi mod mul ne not or out pl send shl shr smaller um up vectorin
vectorout vectorsend xor) int42(div eq ge gt le lt mi mul ne pl) int48(div eq ge gt le lt mi mul ne pl)
int4_(avg_accum avg_accum_inv avg_combine mul_cash sum) int4(abs and div eq ge gt in inc larger le lt mi mod mul
multirange ne not or out pl range send shl shr smaller um up xor) int82(div eq ge gt le lt mi mul ne pl) int84(div eq
ge gt le lt mi mul ne pl) int8_(avg mul_cash sum) int8(abs and dec div eq ge gt in inc larger le lt mi mod mul
multirange ne not or out pl range send shl shr smaller um up xor) inter_(lb sb sl) interval_(accum accum_inv avg cmp
combine div eq ge gt hash hash_extended in larger le lt mi mul ne out pl pl_date pl_time pl_timestamp pl_timestamptz
pl_timetz send smaller um) json_(array_element array_element_text in object_field object_field_text out
populate_record populate_recordset send to_record to_recordset to_tsvector) jsonb_(array_element array_element_text
cmp delete delete_path eq ge gt hash hash_extended in le lt ne object_field object_field_text out path_exists
path_exists_opr path_exists_tz path_match path_match_opr path_match_tz path_query path_query_array path_query_array_tz
path_query_first path_query_first_tz path_query_tz populate_record populate_recordset send set_lax to_record
to_recordset to_tsvector) jsonpath_(in out send) line_(distance eq horizontal in interpt intersect out parallel perp
send vertical) lo_(close creat create export from_bytea get import lseek lseek64 open put tell tell64 truncate
truncate64 unlink) lseg_(center distance eq ge gt horizontal in interpt intersect le length lt ne out parallel perp
send vertical) macaddr8_(and cmp eq ge gt in le lt ne not or out send set7bit) macaddr_(and cmp eq ge gt in le lt ne
not or out send) multirange_(adjacent_multirange adjacent_range after_multirange after_range before_multirange
before_range cmp contained_by_multirange contained_by_range contains_elem contains_multirange contains_range eq ge gt
in intersect intersect_agg_transfn le lt minus ne out overlaps_multirange overlaps_range overleft_multirange
overleft_range overright_multirange overright_range send union) network_(cmp eq ge gt larger le lt ne overlap smaller
sub subeq sup supeq) numeric_(abs add cmp div div_trunc eq exp ge gt in inc larger le ln log lt mod mul ne out
pl_pg_lsn power send smaller sqrt sub uminus uplus) on_(pb pl ppath ps sb sl) path_(add add_pt contain_pt distance
div_pt in inter length mul_pt n_eq n_ge n_gt n_le n_lt npoints out send sub_pt) pg_(advisory_lock advisory_lock_shared
advisory_unlock advisory_unlock_shared advisory_xact_lock advisory_xact_lock_shared available_extension_versions
available_extensions backup_start backup_stop blocking_pids cancel_backend char_to_encoding collation_actual_version
collation_for column_compression column_is_updatable column_size conf_load_time config control_checkpoint control_init
control_recovery control_system conversion_is_visible copy_logical_replication_slot copy_physical_replication_slot
create_logical_replication_slot create_physical_replication_slot create_restore_point current_logfile current_snapshot
current_wal_flush_lsn current_wal_insert_lsn current_wal_lsn current_xact_id current_xact_id_if_assigned cursor
database_collation_actual_version ddl_command_in ddl_command_out ddl_command_send dependencies_in dependencies_out
dependencies_send describe_object drop_replication_slot encoding_max_length event_trigger_ddl_commands
event_trigger_dropped_objects event_trigger_table_rewrite_oid event_trigger_table_rewrite_reason
extension_config_dump extension_update_paths filenode_relation get_backend_memory_contexts get_catalog_foreign_keys
get_function_arg_default get_function_sqlbody get_multixact_members get_object_address get_partition_constraintdef
get_publication_tables get_replica_identity_index get_replication_slots get_shmem_allocations
get_statisticsobjdef_expressions get_wal_replay_pause_state get_wal_resource_managers hba_file_rules
ident_file_mappings identify_object identify_object_as_address import_system_collations index_column_has_property
index_has_property indexam_has_property indexam_progress_phasename is_wal_replay_paused
isolation_test_session_is_blocked jit_available last_committed_xact last_wal_receive_lsn last_wal_replay_lsn
last_xact_replay_timestamp listening_channels lock_status log_backend_memory_contexts logical_emit_message
logical_slot_get_binary_changes logical_slot_get_changes logical_slot_peek_binary_changes logical_slot_peek_changes
ls_archive_statusdir ls_dir ls_logdir ls_logicalmapdir ls_logicalsnapdir ls_replslotdir ls_tmpdir ls_waldir lsn
lsn_cmp lsn_eq lsn_ge lsn_gt lsn_hash lsn_hash_extended lsn_in lsn_larger lsn_le lsn_lt lsn_mi lsn_mii lsn_ne lsn_out
lsn_pli lsn_send lsn_smaller mcv_list_in mcv_list_items mcv_list_out mcv_list_send ndistinct_in ndistinct_out
ndistinct_send nextoid node_tree_in node_tree_out node_tree_send notification_queue_usage notify opfamily_is_visible
options_to_table partition_root partition_tree postmaster_start_time prepared_statement prepared_xact promote
read_binary_file read_file read_file_old relation_filenode relation_filepath relation_is_updatable reload_conf
rotate_logfile rotate_logfile_old safe_snapshot_blocking_pids sequence_last_value sequence_parameters
settings_get_flags show_all_file_settings show_all_settings show_replication_origin_status size_bytes sleep_for
sleep_until snapshot_in snapshot_out snapshot_send snapshot_xip snapshot_xmax snapshot_xmin stat_clear_snapshot
stat_file stat_force_next_flush stat_have_stats stat_reset stat_reset_replication_slot stat_reset_shared
stat_reset_single_function_counters stat_reset_single_table_counters stat_reset_slru stat_reset_subscription_stats
statistics_obj_is_visible stop_making_pinned_objects switch_wal tablespace_databases tablespace_size terminate_backend
timezone_abbrevs timezone_names trigger_depth try_advisory_lock try_advisory_lock_shared try_advisory_xact_lock
try_advisory_xact_lock_shared ts_config_is_visible ts_dict_is_visible ts_parser_is_visible ts_template_is_visible
typeof visible_in_snapshot wal_lsn_diff wal_replay_pause wal_replay_resume walfile_name walfile_name_offset
xact_commit_timestamp xact_commit_timestamp_origin xact_status) pg_replication_(origin_advance origin_create
origin_drop origin_oid origin_progress origin_session_is_setup origin_session_progress origin_session_reset
origin_session_setup origin_xact_reset origin_xact_setup slot_advance) pg_stat_get_(activity analyze_count archiver
autoanalyze_count autovacuum_count backend_activity backend_activity_start backend_client_addr backend_client_port
backend_dbid backend_idset backend_pid backend_start backend_userid backend_wait_event backend_wait_event_type
backend_xact_start bgwriter_buf_written_checkpoints bgwriter_buf_written_clean bgwriter_maxwritten_clean
bgwriter_requested_checkpoints bgwriter_stat_reset_time bgwriter_timed_checkpoints blocks_fetched blocks_hit buf_alloc
buf_fsync_backend buf_written_backend checkpoint_sync_time checkpoint_write_time db_active_time db_blk_read_time
db_blk_write_time db_blocks_fetched db_blocks_hit db_checksum_failures db_checksum_last_failure db_conflict_all
db_conflict_bufferpin db_conflict_lock db_conflict_snapshot db_conflict_startup_deadlock db_conflict_tablespace
db_deadlocks db_idle_in_transaction_time db_numbackends db_session_time db_sessions db_sessions_abandoned
db_sessions_fatal db_sessions_killed db_stat_reset_time db_temp_bytes db_temp_files db_tuples_deleted
db_tuples_fetched db_tuples_inserted db_tuples_returned db_tuples_updated db_xact_commit db_xact_rollback dead_tuples
function_calls function_self_time function_total_time ins_since_vacuum last_analyze_time last_autoanalyze_time
last_autovacuum_time last_vacuum_time live_tuples mod_since_analyze numscans progress_info recovery_prefetch
replication_slot slru snapshot_timestamp subscription subscription_stats tuples_deleted tuples_fetched
tuples_hot_updated tuples_inserted tuples_returned tuples_updated vacuum_count wal wal_receiver wal_senders
xact_blocks_fetched xact_blocks_hit xact_function_calls xact_function_self_time xact_function_total_time xact_numscans
xact_tuples_deleted xact_tuples_fetched xact_tuples_hot_updated xact_tuples_inserted xact_tuples_returned
xact_tuples_updated) point_(above add below distance div eq horiz in left mul ne out right send sub vert) poly_(above
below center contain contain_pt contained distance in left npoints out overabove overbelow overlap overleft overright
right same send) query_(to_xml to_xml_and_xmlschema to_xmlschema) range_(adjacent adjacent_multirange after
after_multirange agg before before_multirange cmp contained_by contained_by_multirange contains contains_elem
contains_multirange eq ge gt in intersect intersect_agg intersect_agg_transfn le lt merge minus ne out overlaps
overlaps_multirange overleft overleft_multirange overright overright_multirange send union) record_(eq ge gt image_eq
image_ge image_gt image_le image_lt image_ne in le lt ne out send) schema_(to_xml to_xml_and_xmlschema to_xmlschema)
table_(am_handler_in am_handler_out to_xml to_xml_and_xmlschema to_xmlschema) text_(ge gt larger le lt pattern_ge
pattern_gt pattern_le pattern_lt smaller) time_(cmp eq ge gt hash hash_extended in larger le lt mi_interval mi_time ne
out pl_interval send smaller) timestamp_(cmp cmp_date cmp_timestamptz eq eq_date eq_timestamptz ge ge_date
ge_timestamptz gt gt_date gt_timestamptz hash hash_extended in larger le le_date le_timestamptz lt lt_date
lt_timestamptz mi mi_interval ne ne_date ne_timestamptz out pl_interval send smaller) timestamptz_(cmp cmp_date
cmp_timestamp eq eq_date eq_timestamp ge ge_date ge_timestamp gt gt_date gt_timestamp in larger le le_date
le_timestamp lt lt_date lt_timestamp mi mi_interval ne ne_date ne_timestamp out pl_interval send smaller) timetz_(cmp
eq ge gt hash hash_extended in larger le lt mi_interval ne out pl_interval send smaller) to_(ascii regcollation
regoper regoperator regproc regprocedure regrole tsquery tsvector) ts_(debug delete filter headline lexize match_qv
match_tq match_tt match_vq parse rank rank_cd rewrite stat token_type) tsquery_(and cmp eq ge gt le lt ne not or
phrase) tsvector_(cmp concat eq ge gt le lt ne to_array update_trigger update_trigger_column) txid_(current
current_if_assigned current_snapshot snapshot_in snapshot_out snapshot_send snapshot_xip snapshot_xmax snapshot_xmin
status visible_in_snapshot) uuid_(cmp eq ge gt hash hash_extended in le lt ne out send) varbit_(in out send) void_(in
out send) xml_(in is_well_formed is_well_formed_content is_well_formed_document out send) RI_FKey_cascade_del
RI_FKey_cascade_upd RI_FKey_check_ins RI_FKey_check_upd RI_FKey_noaction_del RI_FKey_noaction_upd RI_FKey_restrict_del
RI_FKey_restrict_upd RI_FKey_setdefault_del RI_FKey_setdefault_upd RI_FKey_setnull_del RI_FKey_setnull_upd abbrev
aclcontains acldefault aclexplode aclinsert aclitemeq aclitemin aclitemout aclremove amvalidate any_in any_out
anycompatible_in anycompatible_out anycompatiblemultirange_in anycompatiblemultirange_out anycompatiblenonarray_in
anycompatiblenonarray_out anycompatiblerange_in anycompatiblerange_out anyelement_in anyelement_out anyenum_in
anyenum_out anymultirange_in anymultirange_out anynonarray_in anynonarray_out anyrange_in anyrange_out anytextcat area
arraycontained arraycontains arrayoverlap bit bitand bitcat bitcmp biteq bitge bitgt bitle bitlt bitne bitnot bitor
bitshiftleft bitshiftright bittypmodin bittypmodout bitxor bool booland_statefunc booleq boolge boolgt boolin boolle
boollt boolne boolor_statefunc boolout boolsend bound_box box bpchar bpcharcmp bpchareq bpcharge bpchargt bpchariclike
bpcharicnlike bpcharicregexeq bpcharicregexne bpcharin bpcharle bpcharlike bpcharlt bpcharne bpcharnlike bpcharout
bpcharregexeq bpcharregexne bpcharsend bpchartypmodin bpchartypmodout broadcast btbpchar_pattern_cmp
bttext_pattern_cmp byteacat byteacmp byteaeq byteage byteagt byteain byteale bytealike bytealt byteane byteanlike
byteaout byteasend cashlarger cashsmaller center char chareq charge chargt charin charle charlt charne charout
charsend cideq cidin cidout cidr cidsend circle convert cume_dist current_query currtid2 cursor_to_xml
cursor_to_xmlschema date datemultirange daterange daterange_canonical daterange_subdiff datetime_pl datetimetz_pl
dcbrt dense_rank dexp diagonal diameter dlog1 dlog10 domain_in dpow dround dsqrt dtrunc elem_contained_by_multirange
elem_contained_by_range event_trigger_in event_trigger_out family fdw_handler_in fdw_handler_out first_value float4
float4_accum float8 flt4_mul_cash flt8_mul_cash get_current_ts_config getpgusername gtsvectorin gtsvectorout height
host hostmask in_range index_am_handler_in index_am_handler_out inetand inetmi inetmi_int8 inetnot inetor inetpl int2
int2int4_sum int4 int4range_canonical int4range_subdiff int8 int8dec_any int8inc_any int8inc_float8_float8 int8pl_inet
int8range_canonical int8range_subdiff integer_pl_date internal_in interval intervaltypmodin intervaltypmodout isclosed
isempty ishorizontal isopen isparallel isperp isvertical lag language_handler_in language_handler_out last_value lead
like line loread lower_inc lower_inf lowrite lseg macaddr macaddr8 makeaclitem masklen money mul_d_interval multirange
mxid_age name nameconcatoid nameeq nameeqtext namege namegetext namegt namegttext nameiclike nameicnlike nameicregexeq
nameicregexne namein namele nameletext namelike namelt namelttext namene namenetext namenlike nameout nameregexeq
nameregexne namesend netmask network notlike npoints nth_value ntile numeric numerictypmodin numerictypmodout
nummultirange numnode numrange numrange_subdiff oid oideq oidge oidgt oidin oidlarger oidle oidlt oidne oidout oidsend
oidsmaller oidvectoreq oidvectorge oidvectorgt oidvectorin oidvectorle oidvectorlt oidvectorne oidvectorout
oidvectorsend oidvectortypes path pclose percent_rank phraseto_tsquery plainto_tsquery plpgsql_call_handler
plpgsql_validator point polygon popen postgresql_fdw_validator pt_contained_circle pt_contained_poly querytree radius
rank regclass regclassin regclassout regclasssend regcollationin regcollationout regcollationsend regconfigin
regconfigout regconfigsend regdictionaryin regdictionaryout regdictionarysend regnamespacein regnamespaceout
regnamespacesend regoperatorin regoperatorout regoperatorsend regoperin regoperout regopersend regprocedurein
regprocedureout regproceduresend regprocin regprocout regprocsend regrolein regroleout regrolesend regtypein
regtypeout regtypesend row_number row_security_active satisfies_hash_partition set_masklen setseed setweight shell_in
shell_out similar_escape slope spg_poly_quad_compress strip suppress_redundant_updates_trigger text textanycat texteq
texteqname textgename textgtname texticlike texticnlike texticregexeq texticregexne textin textlen textlename textlike
textltname textne textnename textnlike textout textregexeq textregexne textsend tideq tidge tidgt tidin tidlarger
tidle tidlt tidne tidout tidsend tidsmaller time timedate_pl timeofday timestamp timestamptypmodin timestamptypmodout
timestamptz timestamptztypmodin timestamptztypmodout timetypmodin timetypmodout timetz timetzdate_pl timetztypmodin
timetztypmodout trigger_in trigger_out tsm_handler_in tsm_handler_out tsmultirange tsq_mcontained tsq_mcontains
tsqueryin tsqueryout tsquerysend tsrange tsrange_subdiff tstzmultirange tstzrange tstzrange_subdiff tsvectorin
tsvectorout tsvectorsend unique_key_recheck unistr unknownin unknownout unknownsend upper_inc upper_inf varbit
varbitcmp varbiteq varbitge varbitgt varbitle varbitlt varbitne varbittypmodin varbittypmodout varchar varcharin
varcharout varcharsend varchartypmodin varchartypmodout websearch_to_tsquery width xid xid8_larger xid8_smaller
xid8cmp xid8eq xid8ge xid8gt xid8in xid8le xid8lt xid8ne xid8out xid8send xideq xideqint4 xidin xidneq xidneqint4
xidout xidsend xml xmlagg xmlcomment xmlconcat2 xmlexists xmlvalidate xpath xpath_exists
pgp_(sym_encrypt sym_decrypt sym_encrypt_bytea sym_decrypt_bytea pub_encrypt pub_decrypt pub_encrypt_bytea pub_decrypt_bytea key_id)
casefold crc32 crc32c erf erfc gamma lgamma pg_input_(is_valid error_info) pg_basetype system_user to_regtypemod
unicode_(assigned version) json_(agg_strict object_agg_strict object_agg_unique object_agg_unique_strict)
jsonb_(agg_strict object_agg_strict object_agg_unique object_agg_unique_strict)
armor dearmor encrypt decrypt encrypt_iv decrypt_iv 
*= *<> *< *<= *> *>= ~<~ ~<=~ ~>~ ~>=~ <<| |>> @@ @@@ <<= >>= ~= |&> &<| ?|| ?-| ?- ?# <^ >^ -|- ## &> &< !! @-@ @?`;

/** The missing overloads of functions and operators that exist for other types. */
const overloads =
  /^(age\(xid|length\(bytea,|(=|<>)\(xid,int|([-+]|@>)\(_aclitem|has_\w+_privilege\((oid|int4),)/;

let names: ReadonlySet<string> | undefined;

/** Whether PostgreSQL has a routine that cannot be resolved here. `typeNames` are those of its arguments. */
export function isOnlyInPostgres(
  name: string,
  typeNames: readonly string[],
  hasOverloads: boolean,
): boolean {
  if (hasOverloads) return overloads.test(`${name}(${typeNames.join()}`);
  names ??= new Set(
    listing
      .replace(/(\w+)\(([^)]+)\)/g, (_, prefix: string, rest: string) =>
        rest.replace(/\w+/g, `${prefix}$&`),
      )
      .split(/\s+/),
  );
  return names.has(name);
}
